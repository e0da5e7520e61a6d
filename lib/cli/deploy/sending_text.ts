/** Formats the progress of a rollout's file transfer. */
import type { TransferView } from "../../deploy/model/transfer_view.ts";
import { filesText } from "../../transfer/file_set.ts";

const BAR_CELLS = 10;
const FULL_CELL = "\u2588";
const EMPTY_CELL = "\u2591";

/** Formats text such as `Sending app.tar.gz (38 MB) to 3 hosts`, followed by a progress bar and the elapsed time. */
export function sendingBar(view: TransferView): string {
  const full = Math.floor(BAR_CELLS * Math.min(1, Math.max(0, view.share)));
  return `${sendingText(view)}  ${FULL_CELL.repeat(full)}${EMPTY_CELL.repeat(BAR_CELLS - full)}  ${
    secondsOf(view)
  } s`;
}

/** Formats the progress for a log. The text changes only every 25%, and when the transfer ends. */
export function sendingLine(view: TransferView): string {
  const { isOver, share, lacking } = view;
  if (isOver) {
    return `${sendingText(view)}: ${lacking.length === 0 ? "done" : "ended"} after ${secondsOf(view)} s`;
  }
  return `${sendingText(view)}: ${25 * Math.floor(4 * share)} %`;
}

function sendingText(view: TransferView): string {
  return `Sending ${filesText(view)} to ${view.hosts === 1 ? "1 host" : `${view.hosts} hosts`}`;
}

function secondsOf({ durationMs }: TransferView): number {
  return Math.round(durationMs / 1_000);
}
