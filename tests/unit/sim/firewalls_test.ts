import { deepEqual } from "../../support/assert.ts";
import { ANY_HOST, CutKind } from "../../../lib/sim/faults.ts";
import { ReplyFirewalls } from "../../../lib/sim/reply_firewalls.ts";
import { SerfCluster } from "../../../lib/sim/serf_cluster.ts";

Deno.test("ReplyFirewalls admit datagrams only from peers that the host contacted first, until the link has been idle for 30 s", () => {
  const firewalls = new ReplyFirewalls();
  firewalls.protect(1);
  const passed = [
    firewalls.pass(2, 1, 0),
    firewalls.pass(1, 2, 1_000),
    firewalls.pass(2, 1, 30_000),
    firewalls.pass(3, 1, 30_000),
    firewalls.pass(2, 1, 60_000),
    firewalls.pass(2, 1, 90_001),
    firewalls.pass(2, 3, 90_001),
  ];
  deepEqual(passed, [false, true, true, false, true, false, true]);
});

Deno.test("CutKind.handshakes blocks a host's inbound TCP connections, but not its outbound ones", () => {
  const cluster = new SerfCluster({ seed: 1, size: 2 });
  cluster.startAll();
  const [a, b] = [cluster.node(0), cluster.node(1)];
  cluster.world.faults.cut(ANY_HOST, b.host, CutKind.handshakes);
  const blocked = cluster.join(a, b);
  cluster.runFor(15_000);
  const open = cluster.join(b, a);
  cluster.runFor(1_000);
  deepEqual([blocked.contacted, open.contacted], [0, 1]);
});
