/** The dependencies shared by all rollouts that this agent coordinates. */
import type { ExtraFile } from "../../support/extra_file.ts";
import type { LocalSetManager } from "../file_sets/local_set_manager.ts";
import type { GrantedLeases } from "../leases/granted_leases.ts";
import type { Cluster } from "../peers/cluster.ts";
import type { Records } from "../records/records.ts";
import type { RetainedValues } from "../../retained/retained_values.ts";

export interface LeaderContext {
  readonly cluster: Cluster;
  readonly retained: RetainedValues;
  readonly files: LocalSetManager;
  /** The leases that this member has granted, to itself or to other leaders. */
  readonly leases: GrantedLeases;
  /** `records` and `extras` preserve a rollout across a restart of its leader. See saved_rollout.ts. */
  readonly records: Records;
  readonly extras: ExtraFile;
  /** The time from when this host's run of the event requested a restart until the agent started again. */
  awayMs(name: string): number;
}
