/** An application's test closes a member after it has restored the real timers. Later tests must not notice. */
import { equal, match } from "../support/assert.ts";
import { MemberProgram } from "../support/member_runtimes.ts";

Deno.test("e2e: a member that ran under fake timers does not break the next test on Node.js", async (t) => {
  await using program = await MemberProgram.bundle("fake_timers_program");
  for (const nextTest of ["real timers", "fake timers"]) {
    await t.step(`the next test uses ${nextTest}`, async () => {
      const child = await program.start("node", { nextTest });
      equal(await child.ended(), 0, child.stderr);
      match(child.stdout, /passed/);
    });
  }
});
