/** Prometheus metrics for file transfers during rollouts. */
import type { FileSets } from "../transfer/file_sets.ts";
import type { Metrics } from "./metric_text.ts";

/** @param sets undefined for an agent that has had no files, which has none of these metrics. */
export function transferMetrics(sets: FileSets | undefined): Metrics {
  if (sets === undefined) return {};
  const { sentBytes, receivedBytes, rejectedPieces, damagedPieces, refusedRequests } = sets.counters;
  return {
    serf_files_sent_bytes_total: ["Bytes of files that the agent has sent to other members.", sentBytes],
    serf_files_received_bytes_total: ["Verified bytes of files from other members.", receivedBytes],
    serf_files_rejected_pieces_total: ["Pieces from other members that had a wrong hash.", rejectedPieces],
    serf_files_damaged_pieces_total: ["Kept pieces that were missing or changed on the disk.", damagedPieces],
    serf_files_refused_requests_total: [
      "Requests for pieces that were invalid, or too many.",
      refusedRequests,
    ],
    serf_files_kept_bytes: ["The size of the sets of files that the agent keeps.", sets.keptBytes],
  };
}
