/**
 * Types that describe what the leader (the coordinating agent) observes during a rollout. fleet.ts collects the
 * observations, and next_step.ts bases its decisions on them.
 */
import type { BatchLeaseState } from "../leases/batch_lease.ts";
import type { TargetPhase } from "../model/phases.ts";
import type { Settings } from "../model/request.ts";
import type { VersionIdentity } from "../model/version_identity.ts";

/** A host, by its last answer and by gossip. Its lists have only services that count for the rules. */
export interface HostEvidence {
  readonly name: string;
  /** `left` includes a host that is leaving, or was removed. */
  readonly presence: "alive" | "failed" | "left";
  /** True if the last request to it has got no answer. */
  readonly isSilent: boolean;
  /** The services that the run would drain, and those that it would check. */
  readonly drains: readonly string[];
  readonly checks: readonly string[];
  /** The checked services that have had a check before its run, and have none now. */
  readonly lost: readonly string[];
  /** The drained and checked services that the leader has in DNS for the host, unless the host has taken them out. */
  readonly seen: readonly string[];
  /** The drained and checked services that the host may be serving: gossip has their tags, or its answer lists them. */
  readonly serves: readonly string[];
  /** Why the host fails, as its last answer says; "" if it does not. */
  readonly failure: string;
  /** True if a deployment runs on it that may interrupt the services of this one. */
  readonly isBusy: boolean;
  readonly reboots: boolean;
  /** True if it is the leader, and its run restarts the agent. */
  readonly endsLeader: boolean;
  /** The version of its last run, if that has succeeded. */
  readonly current: string | undefined;
  /** True if one of its handlers has not run that version. */
  readonly hasHandlerBehind?: boolean;
  /** The stamp of the newest deployment with this name that it knows. */
  readonly lastStamp: number;
}

/** How far a target has come in this roll-out. */
export interface TargetProgress {
  readonly phase: TargetPhase;
  /** The stamp of the roll-out when it started the host, or found the payload there. */
  readonly stamp?: number;
  /** The services that it was seen serving for `-observe`. */
  readonly proves: readonly string[];
  /** True if it has failed in this roll-out, and has said since that its services fail. */
  readonly isLeftFailing?: boolean;
  /**
   * In a rollback: true if it has nothing to take back, if it was failing before, and if a handler still runs on it.
   */
  readonly isUnaffected?: boolean;
  readonly wasFailing?: boolean;
  readonly wasRunning?: boolean;
  /** True if it was failing only since an earlier attempt of this rollback, whose version has yet to work anywhere. */
  readonly wasBrokenByRollback?: boolean;
  /** In a rollback: true if it has no version to go to, and its version if that is not the one of the settings. */
  readonly isStranded?: boolean;
  readonly destination?: VersionIdentity & { readonly payload: string };
}

export type Target = HostEvidence & TargetProgress;

export interface ServiceEvidence {
  /** The members that are seen serving it. */
  readonly serving: ReadonlySet<string>;
  /** The live members that serve it or should do so. One that an operator has drained is not among them. */
  readonly hosts: ReadonlySet<string>;
  /**
   * The highest numbers during the roll-out: of its healthy hosts, and of all its hosts. A live host whose last run has
   * failed counts as healthy here, so that a bad version does not lower the minimum.
   */
  readonly mostHealthy: number;
  readonly mostOffering: number;
}

export interface FleetEvidence {
  /** In the planned order. */
  readonly targets: readonly Target[];
  /** The services that the targets check. */
  readonly services: ReadonlyMap<string, ServiceEvidence>;
  readonly batch: number;
  readonly settings: Pick<
    Settings,
    "version" | "minHealthy" | "maxFailures" | "skipCurrent" | "retain" | "takesBack"
  >;
}

export interface RolloutEvidence extends FleetEvidence {
  readonly isStopped: boolean;
  /** True if another roll-out waits for the targets, and could start a host. */
  readonly isWanted: boolean;
  readonly batchLease: BatchLeaseState;
}

/** How long the leader has observed a host after its run. */
export interface Observation {
  /** The time in which it was seen serving, and the time in which something hid its health. */
  readonly seenMs: number;
  readonly hiddenMs: number;
}
