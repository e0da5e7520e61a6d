/** Runs hostile input against a member of the library, on each runtime. */
import { equal, ok } from "./assert.ts";
import { eventually } from "../lab/agents.ts";
import { within } from "../../lib/platform/waiting.ts";
import { injectMembers } from "../../scripts/measure/bench/inject.ts";
import { STREAM_LIMIT_MS } from "./hostile_gossip.ts";
import { MemberProgram, type Runtime, RUNTIMES } from "./member_runtimes.ts";
import { allowOpenFiles, openFiles } from "./process_facts.ts";
import type { RunningChild } from "./running_child.ts";

export type Attack = (host: string, program: RunningChild) => Promise<void>;

/**
 * Registers a test with a step for each runtime. After each attack, the program must run, have printed no error, answer a
 * push/pull, and have given its descriptors back.
 * @param host the loopback address of the member.
 */
export function testMembers(name: string, host: string, attacks: Readonly<Record<string, Attack>>): void {
  Deno.test(`e2e: ${name}`, async (test) => {
    await allowOpenFiles(Deno.pid, 15_000);
    await using program = await MemberProgram.bundle();
    for (const runtime of Object.keys(RUNTIMES) as Runtime[]) {
      await test.step(runtime, async () => {
        const child = await program.start(runtime, { name: "target", bind: host });
        try {
          for (const [what, attack] of Object.entries(attacks)) await survives(child, host, what, attack);
        } catch (cause) {
          await child.kill();
          throw new Error(`${cause}\n${child.stderr}`, { cause });
        }
        child.signal("SIGTERM");
        equal(await child.ended(STREAM_LIMIT_MS), 0, child.stderr);
      });
    }
  });
}

async function survives(child: RunningChild, host: string, what: string, attack: Attack): Promise<void> {
  const files = await openFiles(child.pid);
  await attack(host, child);
  ok(await within(STREAM_LIMIT_MS, injectMembers(host, 0, 0), 0) > 0, `${what}: a push/pull is answered`);
  await eventually(
    `${what}: all descriptors are given back`,
    STREAM_LIMIT_MS,
    async () => await openFiles(child.pid) <= files + 2,
  );
  equal(child.stderr, "", what);
}
