/** Which addresses a `Member` joins when it is alone, after another member has got them. In a simulated world. */
import { deepEqual } from "../../support/assert.ts";
import { type Member, startMember } from "../../../lib/library/member.ts";
import type { MemberOptions } from "../../../lib/library/member_options.ts";
import { SimWorld } from "../../../lib/sim/sim_world.ts";
import { Machine } from "../../../lib/testing/machine.ts";
import { VirtualTime } from "../../../lib/testing/virtual_time.ts";

/** The members `a` and `b` have formed a cluster, and crashed. Only `b` has a snapshot. */
async function afterOutage() {
  const world = new SimWorld(1, "ipv4", false);
  const time = new VirtualTime(world.clock);
  const first = new Machine(world, "a", 0);
  const second = new Machine(world, "b", 1);
  const start = async (machine: Machine, options: MemberOptions) => {
    const starting = startMember({ log: () => {}, ...options }, machine.boot());
    await time.run(5_000);
    return await starting;
  };
  const join = [String(first.address)];
  await start(first, {});
  await start(second, { join, snapshot: "serf.snapshot" });
  first.crash();
  second.crash();
  /** Starts a member without any join at the address of `a`. @returns the members that it lists a while later. */
  const listOf = async (name: string) => {
    const member = await start(first, { name });
    await time.run(35_000);
    return await namesOf(member);
  };
  return { join, listOf, restart: (options: MemberOptions) => start(second, options) };
}

async function namesOf(member: Member): Promise<string[]> {
  return (await member.members()).map(({ name }) => name).sort();
}

Deno.test("a Member rejoins an address from its snapshot only if the member there still has the same name", async () => {
  const { listOf, restart } = await afterOutage();
  await restart({ snapshot: "serf.snapshot" });
  deepEqual(await listOf("stranger"), ["stranger"]);
  deepEqual(await listOf("a"), ["a", "b"]);
});

Deno.test("a Member joins any member at an address in its `join` option", async () => {
  const { join, listOf, restart } = await afterOutage();
  await restart({ snapshot: "serf.snapshot", join });
  deepEqual(await listOf("successor"), ["b", "successor"]);
});
