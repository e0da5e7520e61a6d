/** All targets of the fuzzer. */
import type { Target } from "../support/target.ts";
import { DNS_TARGET } from "./dns_target.ts";
import { EVENT_LOG_TARGETS } from "./event_log_targets.ts";
import { FILE_TARGETS } from "./file_targets.ts";
import { FOREIGN_TARGETS } from "./foreign_targets.ts";
import { MEMBERLIST_TARGETS } from "./memberlist_targets.ts";
import { RPC_PEER_TARGETS } from "./rpc_peer_targets.ts";
import { RPC_TARGETS } from "./rpc_targets.ts";
import { SAVED_RECORDS_TARGET } from "./saved_records_target.ts";
import { SERF_TARGETS } from "./serf_targets.ts";
import { MEMBERLIST_PEER_TARGETS } from "./memberlist_peer_targets.ts";
import { TEXT_TARGETS } from "./text_targets.ts";
import { TRANSFER_TARGETS } from "./transfer_targets.ts";
import { WRAPPER_TARGETS } from "./wrapper_targets.ts";

/** The targets, in the order in which they run and are reported. */
export const TARGETS: readonly Target[] = [
  ...MEMBERLIST_PEER_TARGETS,
  ...MEMBERLIST_TARGETS,
  ...WRAPPER_TARGETS,
  ...SERF_TARGETS,
  ...EVENT_LOG_TARGETS,
  SAVED_RECORDS_TARGET,
  ...RPC_TARGETS,
  ...RPC_PEER_TARGETS,
  ...FILE_TARGETS,
  ...TEXT_TARGETS,
  ...FOREIGN_TARGETS,
  DNS_TARGET,
  ...TRANSFER_TARGETS,
];
