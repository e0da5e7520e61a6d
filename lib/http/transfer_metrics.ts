/** Prometheus metrics for file transfers during rollouts. */
import type { FileSets } from "../transfer/file_sets.ts";
import type { Metrics } from "./metric_text.ts";

/** @param sets undefined if the agent has never had any files, in which case there are no metrics. */
export function transferMetrics(sets: FileSets | undefined): Metrics {
  if (sets === undefined) return {};
  const { sentBytes, receivedBytes, rejectedPieces, damagedPieces, refusedRequests } = sets.counters;
  return {
    serf_files_sent_bytes_total: ["Bytes of file data sent to other members.", sentBytes],
    serf_files_received_bytes_total: [
      "Verified bytes of file data received from other members.",
      receivedBytes,
    ],
    serf_files_rejected_pieces_total: ["File pieces received with the wrong hash.", rejectedPieces],
    serf_files_damaged_pieces_total: [
      "Stored file pieces that were missing or modified on disk.",
      damagedPieces,
    ],
    serf_files_refused_requests_total: [
      "File piece requests refused as invalid or over the limit.",
      refusedRequests,
    ],
    serf_files_kept_bytes: ["The total size of the file sets that the agent stores.", sets.keptBytes],
  };
}
