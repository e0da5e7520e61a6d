/** If an agent advertises a wrong address, the log has this address, and the name of another member that uses it. */
import { ok } from "../support/assert.ts";
import { Address } from "../../lib/base/address.ts";
import { LogLevel } from "../../lib/base/ports.ts";
import { type MemberlistLife } from "../../lib/sim/memberlist_life.ts";
import { memberlistCluster, type SimCluster } from "../../lib/sim/sim_cluster.ts";

/** Runs three members for several probes. The last one advertises `address`. */
function misadvertised(address: (cluster: SimCluster<MemberlistLife>) => Address) {
  const cluster: SimCluster<MemberlistLife> = memberlistCluster(
    { seed: 1, size: 3, checked: false, logLevel: LogLevel.info },
    ({ name }) => name === "n2" ? { advertise: address(cluster) } : {},
  );
  cluster.startAll();
  cluster.join(cluster.node(1), cluster.node(0));
  cluster.join(cluster.node(2), cluster.node(0));
  cluster.runFor(30_000);
  return cluster;
}

Deno.test("wrong advertised address: if nothing listens there, the agent itself logs the address, at a bounded rate", () => {
  const cluster = misadvertised(() => Address.fromHost("127.0.9.9", 7946));
  const { logger } = cluster.node(2);
  const count = logger.count(
    /UDP is blocked, or this agent is not reachable at its advertised address 127\.0\.9\.9:7946/,
  );
  ok(count >= 1 && count <= 6, `${count} lines`);
});

Deno.test("wrong advertised address: if it belongs to another member, that member and a probing member log the conflict", () => {
  const cluster = misadvertised((all) => all.node(1).address);
  const at = String(cluster.node(1).address).replaceAll(".", "\\.");
  const probing = new RegExp(`Suspect n2 has failed, no acks received \\(n2 and n1 both advertise ${at}\\)`);
  ok(cluster.node(0).logger.count(probing) >= 1, cluster.node(0).logger.lines.join("\n"));
  const there = new RegExp(
    `Got ping for unexpected node 'n2' .*\\(n2 advertises ${at}, the address of this agent\\)`,
  );
  ok(cluster.node(1).logger.count(there) >= 1, cluster.node(1).logger.lines.join("\n"));
});
