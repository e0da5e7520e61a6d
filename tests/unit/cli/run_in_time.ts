/** Runs a command on a fake platform while its virtual time passes. */
import { runCli } from "../../../lib/cli/all_commands.ts";
import type { FakePlatform } from "./fake_platform.ts";

const STEP_MS = 50;

/**
 * @param beforeStep called before each step of 50 ms, with the time that has passed so far.
 * @returns the exit code, the output, and the time that the command took.
 */
export async function runInTime(
  fake: FakePlatform,
  args: readonly string[],
  beforeStep: (ms: number) => void = () => {},
): Promise<{ code: number; out: string; err: string; ms: number }> {
  let code: number | undefined;
  fake.stdout = fake.stderr = "";
  void runCli(args, fake.platform).then((result) => code = result);
  const startMs = fake.clock.nowMs();
  for (;;) {
    // Loads the command, and runs the callbacks of settled promises.
    await new Promise((resolve) => setTimeout(resolve, 0));
    const ms = fake.clock.nowMs() - startMs;
    if (code !== undefined) return { code, out: fake.stdout, err: fake.stderr, ms };
    if (fake.clock.armedCount === 0) continue;
    beforeStep(ms);
    fake.clock.runFor(STEP_MS);
  }
}
