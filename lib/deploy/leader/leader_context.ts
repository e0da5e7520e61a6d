/** The dependencies shared by all rollouts that this agent coordinates. */
import type { ExtraFile } from "../../support/extra_file.ts";
import type { LocalSetManager } from "../file_sets/local_set_manager.ts";
import type { GrantedLeases } from "../leases/granted_leases.ts";
import type { Cluster } from "../peers/cluster.ts";
import type { Records } from "../records/records.ts";
import type { RetainedValues } from "../retained/retained_values.ts";

export interface LeaderContext {
  readonly cluster: Cluster;
  readonly retained: RetainedValues;
  readonly files: LocalSetManager;
  /** The leases that this member has granted, also to other leaders. */
  readonly leases: GrantedLeases;
  /** These two keep a roll-out over a restart of its leader. See saved_rollout.ts. */
  readonly records: Records;
  readonly extras: ExtraFile;
  /** How long before the start of this agent its own run of this name has asked for the restart. */
  awayMs(name: string): number;
}
