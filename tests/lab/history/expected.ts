/** What the history must say about each fault of the doctor's campaign, and what else it may say. */
import type { FaultName } from "../doctor/plan.ts";
import type { SERVICE_FAULT_LIST } from "../doctor/service_fault_list.ts";
import type { ClaimKind } from "./claims.ts";

/** The clusters of this campaign have no services. */
export type AgentFault = Exclude<FaultName, keyof typeof SERVICE_FAULT_LIST>;

export interface ExpectedClaims {
  /** One sentence of these kinds tells the incident. It is empty if the incident need not leave a trace. */
  readonly right: readonly ClaimKind[];
  /** These sentences about the same members are true as well. */
  readonly alsoTrue: readonly ClaimKind[];
}

/** The others could not reach a member in time, or it could not reach them. */
const UNREACHABLE: readonly ClaimKind[] = ["failed", "returned", "doubt", "split", "unreachable"];
/** The member list need not change at all. Only the doctor can name such a fault. */
const WEAK: ExpectedClaims = { right: [], alsoTrue: UNREACHABLE };
const LOST: ExpectedClaims = { right: ["failed", "split"], alsoTrue: UNREACHABLE };
const SILENT: ExpectedClaims = { right: [], alsoTrue: [] };
const RESTART: readonly ClaimKind[] = ["restarted", "stopped", "started"];
/** The agent is restarted with a setting that keeps it away from the others. */
const LOCKED_OUT: ExpectedClaims = { right: ["failed"], alsoTrue: [...RESTART, ...UNREACHABLE] };
const PAUSED: ExpectedClaims = { right: ["paused"], alsoTrue: ["failed", "returned", "doubt"] };

export const EXPECTED_CLAIMS: Readonly<Record<AgentFault, ExpectedClaims>> = {
  "host-loss-5": WEAK,
  "host-loss-10": WEAK,
  "host-loss-30": WEAK,
  "link-loss-30": WEAK,
  "udp-in-blocked": WEAK,
  "udp-out-blocked": WEAK,
  "udp-blocked": WEAK,
  "tcp-in-blocked": WEAK,
  "tcp-out-blocked": WEAK,
  "tcp-blocked": WEAK,
  "replies-only": WEAK,
  "small-mtu": WEAK,
  "link-mtu": WEAK,
  "slow-network": WEAK,
  "slow-host": WEAK,
  "cut-link": WEAK,
  "all-in-blocked": LOST,
  "cut-host": LOST,
  "partition": LOST,
  // The history is requested at the isolated host, which can only know that it has lost the others.
  "isolated": { right: ["lost"], alsoTrue: [] },
  "stopped": { right: ["failed"], alsoTrue: ["doubt"] },
  "crashed": { right: ["failed"], alsoTrue: ["doubt"] },
  "paused": PAUSED,
  "busy-host": PAUSED,
  "crash-loop": { right: ["crashed"], alsoTrue: ["failed", "returned", "doubt"] },
  "moved": { right: ["moved"], alsoTrue: ["crashed", "conflict", "failed", "doubt"] },
  "twins": { right: ["conflict"], alsoTrue: [...RESTART, ...UNREACHABLE, "moved"] },
  "no-key": LOCKED_OUT,
  "wrong-key": LOCKED_OUT,
  "wrong-address": { right: ["failed", "moved", "conflict"], alsoTrue: LOCKED_OUT.alsoTrue },
  "taken-address": { right: ["failed", "moved", "conflict"], alsoTrue: LOCKED_OUT.alsoTrue },
  "other-profile": { right: ["restarted"], alsoTrue: UNREACHABLE },
  // The restarted agent keeps no history, and can be back before the others notice its absence.
  "hashicorp": { right: [], alsoTrue: ["failed", "returned", "doubt"] },
  "handler-fails": { right: ["handler"], alsoTrue: [] },
  "handler-hangs": SILENT,
  "full-disk": SILENT,
  "clock-off": SILENT,
  "lost-join": { right: ["started"], alsoTrue: [] },
  "merged": { right: ["joined"], alsoTrue: [] },
};
