/**
 * Implements the `diagnosis_interval` option. The agent periodically runs the same diagnostics as `serf doctor`, and
 * records the results in its metrics and history.
 */
import { faultText } from "../base/error_text.ts";
import { LogLevel } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { AgentProcess } from "./listeners.ts";

/** The maximum delay from startup to the first diagnosis. Without a delay, it could catch a join in progress. */
const FIRST_MS_MAX = 60_000;

/** Starts the diagnoses, if the agent has the option. @returns a function that ends them. */
export function diagnoseRegularly({ agent, config, logger, platform: { clock } }: AgentProcess): () => void {
  const { diagnosisIntervalMs } = config;
  const timer = new Timer(() => {
    clock.arm(timer, diagnosisIntervalMs);
    if (agent.serf.state !== "alive") return;
    // If the last diagnosis is still running, this call does not start another.
    agent.diagnose(false).catch((error) => {
      if (timer.armed) logger.log(LogLevel.error, `agent: Scheduled diagnosis failed: ${faultText(error)}`);
    });
  });
  if (diagnosisIntervalMs > 0) clock.arm(timer, Math.min(diagnosisIntervalMs, FIRST_MS_MAX));
  return () => clock.disarm(timer);
}
