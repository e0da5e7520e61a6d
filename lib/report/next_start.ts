/**
 * The section of an agent's report that predicts what would happen if the agent restarted. The messages in this section
 * never include values that might be secret.
 */
import { described, FLAG, listOf, objectOf, type Of, oneOf, TEXT } from "../base/schema.ts";

const START_FAULT = objectOf({
  kind: oneOf("file", "key", "label", "address", "configuration"),
  text: described(TEXT, "Such as '/etc/serf/web.json:3 is not valid'."),
  isBridged: described(FLAG, "True if a restart works for now, but only as long as the snapshot's files do."),
}, ["isBridged"]);

export const NEXT_START = objectOf({
  fault: described(START_FAULT, "Why the agent would not return to its cluster. Omitted if it would."),
  toReload: described(listOf(TEXT), "Edited options that need a reload."),
  toRestart: described(listOf(TEXT), "Edited options that need a restart."),
  missingServers: described(
    listOf(TEXT),
    "Options in 'toRestart' that a reload has read, but whose server is not running. Omitted if empty.",
  ),
  keys: described(listOf(TEXT), "Fingerprints of the keys in the configuration or its keyring file."),
}, ["fault", "missingServers"]);

export type StartFault = Of<typeof START_FAULT>;
export type NextStart = Of<typeof NEXT_START>;
