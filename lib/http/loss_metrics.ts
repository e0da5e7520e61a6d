/** Prometheus metrics for events that the agent missed or dropped. */
import type { Losses } from "../agent/losses.ts";
import { LOSS_KINDS } from "../report/loss_report.ts";
import type { Metrics } from "./metric_text.ts";

export function lossMetrics(losses: Losses): Metrics {
  const { totals } = losses;
  const recent = losses.recent();
  const bySender = LOSS_KINDS.flatMap((kind) => {
    const counts = new Map([["", 0]]);
    for (const { name, count } of recent.find((loss) => loss.kind === kind)?.senders ?? []) {
      // Prometheus accepts only valid Unicode.
      const label = name.isWellFormed() ? name : "";
      counts.set(label, (counts.get(label) ?? 0) + count);
    }
    return Array.from(counts, ([sender, count]) => [[kind, sender], count] as const);
  });
  return {
    serf_user_events_missed_total: ["User events that did not arrive in time.", totals["events-missed"]],
    serf_user_events_late_total: ["Missed user events that arrived later.", totals.late],
    serf_handler_dropped_runs_total: ["Event handler runs that were dropped.", totals["runs-dropped"]],
    serf_rpc_dropped_events_total: [
      "Events that were not sent to an RPC client, because it read too slowly.",
      totals["stream-dropped"],
    ],
    serf_recent_losses: [
      "Missed or dropped events by sender, reported for an hour after the last loss of that kind. Late events do not count. " +
      "An empty name covers unknown senders and any beyond the first 16.",
      { by: ["kind", "sender"], values: bySender },
    ],
  };
}
