/**
 * Defines the progress report that clients receive while a rollout transfers files. The report never reveals the hash
 * of a file or of the whole file set.
 */
import { FAILURE } from "../../base/guest_view.ts";
import { described, FLAG, listOf, NUMBER, objectOf, type Of, TEXT } from "../../base/schema.ts";
import { SET_SUMMARY_FIELDS } from "../../transfer/file_set.ts";

export const TRANSFER_VIEW = objectOf({
  ...SET_SUMMARY_FIELDS,
  hosts: described(NUMBER, "The number of targets that get the files."),
  share: described(NUMBER, "The overall progress of the transfer, from 0 to 1."),
  durationMs: NUMBER,
  isOver: FLAG,
  lacking: described(
    listOf(objectOf({ member: TEXT, share: NUMBER, failure: FAILURE })),
    "Up to 16 targets that are still missing data. The rollout does not wait for a failed transfer.",
  ),
});
export type TransferView = Of<typeof TRANSFER_VIEW>;
