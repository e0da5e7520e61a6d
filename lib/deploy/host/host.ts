/**
 * The modules in this folder carry out deployments on this host. This file defines their shared dependencies.
 *
 * A single deployment on a host is called a _run_. A run is triggered by a rollout, by an event, or by the host
 * catching up on a missed version.
 *
 * The main modules are:
 * - verdict.ts: decides whether a handler should start.
 * - run_steps.ts: performs the steps of a run.
 * - deployer.ts: manages all runs.
 * - target.ts: handles requests from the agent that coordinates a rollout.
 */
import type { Clock, Logger } from "../../base/ports.ts";
import type { EventHandlers } from "../../handlers/event_handlers.ts";
import type { SurvivingScripts } from "../../handlers/surviving_scripts.ts";
import type { UserEvent } from "../../serf/events.ts";
import type { HostServices } from "../../checks/host_services.ts";
import type { LocalSetManager } from "../file_sets/local_set_manager.ts";
import type { GrantedLeases } from "../leases/granted_leases.ts";
import type { Cluster } from "../peers/cluster.ts";
import type { Records } from "../records/records.ts";
import type { RetainedValues } from "../../retained/retained_values.ts";
import type { BootPlatform } from "./boot.ts";
import type { HostHistory } from "./host_history.ts";

/** The resources that runs use. */
export interface Host {
  readonly cluster: Cluster;
  /** The leases that this member has granted. */
  readonly leases: GrantedLeases;
  readonly handlers: EventHandlers;
  readonly survivors: SurvivingScripts;
  readonly services: HostServices;
  readonly records: Records;
  readonly history: HostHistory;
  readonly retained: RetainedValues;
  readonly files: LocalSetManager;
  readonly clock: Clock;
  readonly platform: BootPlatform;
  readonly logger: Logger;
  /** Returns the name of the member that sent the event, or "" if unknown. */
  senderOf(event: UserEvent): string;
  /** Returns the reason why the agent would fail to restart, or "" if it can restart. */
  startFault(): Promise<string>;
}
