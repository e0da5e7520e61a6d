import strict from "node:assert/strict";
import { withAgents, withPeers } from "../lab/agents.ts";
import { deepEqual, equal, match, notDeepEqual, notEqual, ok, rejects } from "../support/assert.ts";

Deno.test("equal() and deepEqual() distinguish a number from its text", () => {
  strict.throws(() => equal<unknown>(1, "1"));
  strict.throws(() => deepEqual<unknown>({ a: 1 }, { a: "1" }));
  notEqual(1, "1");
  notDeepEqual([1], ["1"]);
});

Deno.test("a failed comparison shows its message and the actual value", () => {
  strict.throws(() => match("sleep: not found", /^no result/, "slow"), /slow\n[^]*sleep: not found/);
  strict.throws(() => equal<number>(71, 72, "count"), /count\n[^]*71/);
  strict.throws(() => deepEqual(["web1"], [], "members"), /members\n[^]*web1/);
});

/** Runs `attempt` with a program that starts like an agent, prints `line` to standard error, and ends. */
async function withFallingAgent(
  line: string,
  isPeer: boolean,
  attempt: (count: number) => void,
): Promise<void> {
  const binary = await Deno.makeTempFile({ prefix: "serf-falling-" });
  await Deno.writeTextFile(
    binary,
    `#!/bin/sh\necho "Log data will now stream in"\necho "${line}" >&2\nexit 2\n`,
  );
  await Deno.chmod(binary, 0o755);
  let count = 0;
  try {
    await withPeers(async (start) => {
      const agent = await start({ binary, name: "x", host: "127.0.0.1" });
      await agent.ended();
      attempt(++count);
    }, isPeer ? binary : undefined);
  } finally {
    await Deno.remove(binary);
  }
}

Deno.test("withPeers() repeats a test in which HashiCorp's agent panicked", async () => {
  const counts: number[] = [];
  await withFallingAgent("panic: send on closed channel", true, (count) => {
    counts.push(count);
    ok(count === 3, "refused");
  });
  deepEqual(counts, [1, 2, 3]);
});

Deno.test("withPeers() fails when HashiCorp's agent panics repeatedly, and reports the panic", async () => {
  let attempts = 0;
  const failure = withFallingAgent("fatal error: concurrent map writes", true, () => {
    attempts++;
    ok(false, "refused");
  });
  await rejects(failure, /had ended with exit code 2[^]*concurrent map writes[^]*refused/);
  equal(attempts, 3);
});

Deno.test("withPeers() does not retry a test after a crash that our code may have caused", async () => {
  const ends = [
    ["panic: send on closed channel", false],
    ["panic: runtime error: index out of range [3]", true],
    ["killed", true],
  ] as const;
  for (const [line, isPeer] of ends) {
    let attempts = 0;
    await rejects(
      withFallingAgent(line, isPeer, () => {
        attempts++;
        ok(false, "refused");
      }),
      /refused/,
    );
    equal(attempts, 1, line);
  }
});

Deno.test("two log lines that HashiCorp's agent writes into one line are separated, in one write or in two", async () => {
  const binary = await Deno.makeTempFile({ prefix: "serf-joined-" });
  const [a, b, c] = ["a", "b", "c"].map((text) => `    2026/01/02 03:04:05 [INFO] agent: ${text}`);
  const script = `printf '${a}${b}'; /bin/sleep 0.1; echo '${c}'; echo 'Log data will now stream in'`;
  await Deno.writeTextFile(binary, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  await withAgents(async (start) => {
    const { output } = await start({ binary, name: "x", host: "127.0.0.1" });
    equal(output, `${a}\n${b}\n${c}\nLog data will now stream in\n`);
  }).finally(() => Deno.remove(binary));
});
