import assert from "node:assert/strict";
import { errorText } from "../../../lib/base/error_text.ts";
import type { LibraryPlatform } from "../../../lib/library/library_platform.ts";
import { MemberStatus } from "../../../lib/serf/members/member.ts";
import { resolveSerfOptions } from "../../../lib/serf/options.ts";
import { Serf } from "../../../lib/serf/serf.ts";
import { SIM_REGEX } from "../../../lib/sim/sim_regex.ts";
import { SimWorld } from "../../../lib/sim/sim_world.ts";
import { Machine } from "../../../lib/testing/machine.ts";

const SILENT = { enabled: () => false, log() {} };

function twoMachines() {
  const world = new SimWorld(1, "ipv4", false);
  return { world, a: new Machine(world, "a", 0), b: new Machine(world, "b", 1) };
}

/** Runs Serf on a platform, as the class `Member` does. */
async function startSerf(platform: LibraryPlatform, joined?: Machine): Promise<Serf> {
  const transport = await platform.bindGossip("0.0.0.0", 7946, { tcpTimeoutMs: 10_000 });
  const storage = await platform.openStorage("serf.snapshot");
  const options = resolveSerfOptions({ memberlist: { name: platform.hostname() } });
  const ports = { ...platform, transport, storage, logger: SILENT, regex: SIM_REGEX };
  const serf = new Serf(options, { address: transport.bound }, ports, () => {});
  transport.start(serf.memberlist);
  serf.start();
  if (joined !== undefined) serf.join([joined.address], false, () => {});
  return serf;
}

Deno.test("Serf runs on simulated machines", async () => {
  const { world, a, b } = twoMachines();
  const first = await startSerf(a.boot());
  const second = await startSerf(b.boot(), a);
  world.clock.runFor(1_000);
  assert.equal(first.member("b")?.status, MemberStatus.alive);
  assert.equal(second.member("a")?.address.toString(), "10.0.0.1:7946");
});

Deno.test("a crash is noticed, and the files outlive the process", async () => {
  const { world, a, b } = twoMachines();
  const first = await startSerf(a.boot());
  await startSerf(b.boot(), a);
  world.clock.runFor(5_000);
  b.crash();
  assert.ok(world.clock.runUntil(() => first.member("b")?.status === MemberStatus.failed, 10_000));
  // The new process joins no one. It finds the cluster in its snapshot.
  await startSerf(b.boot());
  assert.ok(world.clock.runUntil(() => first.member("b")?.status === MemberStatus.alive, 10_000));
});

Deno.test("a simulated machine cannot resolve real names or connect to real sockets", async () => {
  const platform = twoMachines().a.boot();
  const refusals = [
    platform.resolveHost("example.com"),
    platform.resolveService("_serf._tcp.example.com"),
    platform.dialStream("127.0.0.1", 7373, 1_000),
    platform.dialUnix("/run/serf.sock"),
  ];
  assert.deepEqual(await Promise.all(refusals.map((refusal) => refusal.then(() => "", errorText))), [
    "lookup example.com: no such host",
    "lookup _serf._tcp.example.com: no SRV records",
    "dial tcp 127.0.0.1:7373: connect: connection refused",
    "dial unix /run/serf.sock: connect: no such file or directory",
  ]);
});
