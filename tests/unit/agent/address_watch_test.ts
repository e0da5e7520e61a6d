/** What the watch costs. tests/unit/daemon/join/address_change_test.ts tests the moves with whole agents. */
import { equal, ok } from "../../support/assert.ts";
import { AddressWatch } from "../../../lib/agent/address_watch.ts";
import { Address } from "../../../lib/base/address.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";

/** Starts a watch on a host where the n-th listing of the addresses takes `costMs(n)` of virtual time. */
function watchWith(costMs: (n: number) => number) {
  const world = new SimClock();
  const host = { ip: "10.0.0.5", listings: 0, spentMs: 0, hasAddress: () => true };
  const clock = {
    nowMs: () => world.nowMs() + host.spentMs,
    arm: (timer, ms) => world.arm(timer, ms),
    disarm: (timer) => world.disarm(timer),
  };
  const interfaces = () => {
    host.spentMs += costMs(host.listings++);
    return [{ interfaceName: "eth0", host: host.ip, prefixLength: 24 }];
  };
  const local = {
    address: Address.fromHost(host.ip, 7946),
    get ip() {
      return this.address.ip;
    },
  };
  const memberlist = {
    local,
    counters: { roundTripMs: { counts: [0] } },
    moveTo: (address) => local.address = address,
    watchAddress: (hasAddress) => host.hasAddress = hasAddress,
  };
  new AddressWatch(memberlist, { choose: ([first]) => first?.host }, {
    clock,
    interfaces,
    defaultRoute: () => ({}),
  }, { log() {} })
    .start();
  const run = async (seconds: number, each = () => {}) => {
    for (let second = 0; second < seconds; second++) {
      world.runFor(1_000);
      each();
      for (let i = 0; i < 5; i++) await undefined;
    }
  };
  return { host, local, run };
}

Deno.test("AddressWatch: a listing of 120 ms takes less than 0.5 % of the time, and a new address is still found", async () => {
  const { host, local, run } = watchWith(() => 120);
  await run(600);
  ok(host.spentMs < 0.005 * 600_000, `${host.spentMs} ms`);
  host.ip = "10.0.0.6";
  await run(50);
  equal(local.address.host, "10.0.0.6");
});

Deno.test("AddressWatch: cheap listings stay 5 s apart, even if the process was paused during one", async () => {
  const { host, run } = watchWith((n) => n === 3 ? 30_000 : 1);
  await run(100);
  equal(host.listings, 21);
});

Deno.test("AddressWatch: a flood of suspicions does not make expensive listings take more than 6 % of the time", async () => {
  const { host, run } = watchWith(() => 120);
  await run(600, () => host.hasAddress());
  ok(host.spentMs < 0.06 * 600_000, `${host.spentMs} ms`);
});
