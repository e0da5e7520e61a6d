/** SIGUSR1: both agents print the metrics of the complete intervals to standard error, in the same format. */
import { deepEqual, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS, sleep } from "../lab/agents.ts";
import { isScript, testBoth } from "../lab/binaries.ts";
import { RunningChild } from "../support/running_child.ts";

/** The agents' intervals begin at multiples of this time, by the wall clock. */
const INTERVAL_MS = 10_000;
/** Metrics of the Go runtime. */
const OF_GO = /runtime\.(free_count|malloc_count|heap_objects|total_gc_pause_ns|total_gc_runs|gc_pause_ns)'/;
/** Metrics that depend on timing, so that one of the agents can lack them in these intervals. */
const TIMING_DEPENDENT = /memberlist\.(gossip|probeNode|degraded)|serf\.snapshot/;

/** The lines without their numbers, sorted. */
function kindsIn(text: string): string[] {
  const lines = text.split("\n").filter((line) =>
    line !== "" && !OF_GO.test(line) && !TIMING_DEPENDENT.test(line)
  );
  const kinds = lines.map((line) =>
    line.replace(/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(\.\d+)? \+0000 UTC( m=\+\d+\.\d{9})?/g, "TIME")
      .replace(/Count: .* Sum: -?\d+\.\d{3} /, "COUNT ")
      .replace(/: -?\d+\.\d{3}$/, ": VALUE")
  );
  return [...new Set(kinds)].sort();
}

testBoth("metrics: both agents print the same names at SIGUSR1, in the same format", async (ours, theirs) => {
  const directory = await Deno.makeTempDir();
  // The first signal must come before the first interval is over.
  await sleep(INTERVAL_MS - Date.now() % INTERVAL_MS);
  const agents = [theirs, ours].map((program, i) => {
    const host = `127.0.108.${i + 1}`;
    const args = ["agent", "-node=a", "-profile=local", `-bind=${host}`, `-rpc-addr=${host}:7373`];
    return new RunningChild(program, args, directory);
  });
  // If Deno runs the agent, users send SIGUSR2, because Deno opens its debugger at SIGUSR1. An executable must not do that.
  const signalBoth = () => {
    agents[0]!.signal("SIGUSR1");
    agents[1]!.signal(isScript(ours) ? "SIGUSR2" : "SIGUSR1");
  };
  try {
    for (const agent of agents) await agent.until("Log data will now stream in");
    signalBoth(); // The agents handle this signal from their start.
    await sleep(INTERVAL_MS + 500);
    deepEqual(agents.map(({ stderr }) => stderr), ["", ""], "no interval was over");
    signalBoth();
    // Nothing marks the end of the output, so it counts as complete when it has not grown for a second.
    let before = "";
    await eventually("both have printed their metrics", PATIENCE_MS, () => {
      const outputs = agents.map(({ stderr }) => stderr);
      const hasGrown = outputs.join() !== before;
      before = outputs.join();
      return !hasGrown && !outputs.includes("");
    }, 1_000);
    const [wanted, shown] = agents.map(({ stderr }) => kindsIn(stderr));
    ok(wanted!.some((line) => line.includes("serf-agent.serf.member.join")), wanted!.join("\n"));
    deepEqual(shown, wanted);
  } finally {
    for (const agent of agents) await agent.kill();
    await Deno.remove(directory, { recursive: true });
  }
});
