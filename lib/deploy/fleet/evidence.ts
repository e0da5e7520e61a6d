/**
 * Types that describe what the leader (the coordinating agent) observes during a rollout. fleet.ts collects the
 * observations, and next_step.ts bases its decisions on them.
 */
import type { BatchLeaseState } from "../leases/batch_lease.ts";
import type { TargetPhase } from "../model/phases.ts";
import type { Settings } from "../model/request.ts";
import type { VersionIdentity } from "../model/version_identity.ts";

/** A host's state, based on its latest reply and on gossip. The lists omit services that the safety rules ignore. */
export interface HostEvidence {
  readonly name: string;
  /** `left` includes a host that is leaving, or was removed. */
  readonly presence: "alive" | "failed" | "left";
  /** True if the host did not answer the last request. */
  readonly isSilent: boolean;
  /** The services that the run would drain and check, respectively. */
  readonly drains: readonly string[];
  readonly checks: readonly string[];
  /** The checked services that had a health check before the run, but no longer do. */
  readonly lost: readonly string[];
  /** The drained and checked services that the leader sees in DNS for this host, minus any that it reports as held. */
  readonly seen: readonly string[];
  /** The drained and checked services that the host may be serving, according to either gossip or its reply. */
  readonly serves: readonly string[];
  /** Why the host is failing, according to its latest reply, or "" if it is not. */
  readonly failure: string;
  /** True if a deployment running on the host may interrupt this rollout's services. */
  readonly isBusy: boolean;
  readonly reboots: boolean;
  /** True if the host is the leader, and its run restarts the agent. */
  readonly endsLeader: boolean;
  /** The version of the host's last run, if that run succeeded. */
  readonly current: string | undefined;
  /** True if it has the `current` version, but with other secrets, or with a handler that has not run it. */
  readonly isBehind?: boolean;
  /** The stamp of the newest deployment of this event that the host knows about. */
  readonly lastStamp: number;
}

export interface TargetProgress {
  readonly phase: TargetPhase;
  /** The rollout's stamp when it started the host, or found that the host already had the payload. */
  readonly stamp?: number;
  /** The services that the host was seen serving for the whole `-observe` period. */
  readonly proves: readonly string[];
  /** True if the host failed in this rollout, and then reported that its services are failing. */
  readonly isLeftFailing?: boolean;
  /** For rollbacks: whether the host has nothing to undo, was already failing, or still had a handler running. */
  readonly isUnaffected?: boolean;
  readonly wasFailing?: boolean;
  readonly wasRunning?: boolean;
  /** True if an earlier attempt at this rollback broke the host, and the restored version has yet to work anywhere. */
  readonly wasBrokenByRollback?: boolean;
  /**
   * For rollbacks: `stranded` says why the host has no version to return to. `destination` is set if the host
   * returns to a different version from the one in the settings.
   */
  readonly stranded?: string;
  readonly destination?: VersionIdentity & { readonly payload: string };
}

export type Target = HostEvidence & TargetProgress;

export interface ServiceEvidence {
  /** The members that the leader sees serving the service. */
  readonly serving: ReadonlySet<string>;
  /** The live members that are serving the service or should be. Excludes members that an operator has drained. */
  readonly hosts: ReadonlySet<string>;
  /** The service's hosts that have failed or recently left, and how many of those the rollout selects. */
  readonly absent: readonly string[];
  readonly selectedAbsent: number;
  /** How many hosts were absent earlier in the rollout, and are back without the service, as after a reboot. */
  readonly booting: number;
  /**
   * The service's peak number of healthy hosts and of all hosts during the rollout. A live host whose last run failed
   * counts as healthy here, so that a bad version does not lower the minimum.
   */
  readonly mostHealthy: number;
  readonly mostOffering: number;
  /** The same, counting only the selected hosts. Present if `-tag` alone has selected them. */
  readonly selection?: ServiceEvidence;
}

export interface FleetEvidence {
  /** In the planned order. */
  readonly targets: readonly Target[];
  /** The services that the targets check. */
  readonly services: ReadonlyMap<string, ServiceEvidence>;
  readonly batch: number;
  readonly settings: Pick<
    Settings,
    "version" | "batch" | "hasBatch" | "minHealthy" | "maxFailures" | "skipCurrent" | "retain" | "takesBack"
  >;
}

export interface RolloutEvidence extends FleetEvidence {
  readonly isStopped: boolean;
  /** True if another rollout is waiting for the targets, and is ready to start a host. */
  readonly isWanted: boolean;
  readonly batchLease: BatchLeaseState;
}

/** How long the leader has observed a host after its run. */
export interface Observation {
  /** How long the host was seen serving, and how long its health could not be determined. */
  readonly seenMs: number;
  readonly hiddenMs: number;
}
