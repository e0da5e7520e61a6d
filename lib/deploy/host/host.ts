/**
 * The code in this folder carries out deployments on this host. Each one is called a _run_, and is triggered by a
 * rollout, a missed retained value or an event.
 *
 * verdict.ts decides whether a handler should start, run_steps.ts performs the steps of a run, and deployer.ts manages
 * all runs. target.ts handles requests from the agent that coordinates a rollout. This file defines the dependencies
 * that these modules share.
 */
import type { Clock, Logger } from "../../base/ports.ts";
import type { EventHandlers } from "../../handlers/event_handlers.ts";
import type { UserEvent } from "../../serf/events.ts";
import type { HostServices } from "../../checks/host_services.ts";
import type { LocalSetManager } from "../file_sets/local_set_manager.ts";
import type { Records } from "../records/records.ts";
import type { RetainedValues } from "../retained/retained_values.ts";
import type { BootPlatform } from "./boot.ts";
import type { HostHistory } from "./host_history.ts";

/** What the runs on this host read and act on. */
export interface Host {
  readonly handlers: EventHandlers;
  readonly services: HostServices;
  readonly records: Records;
  readonly history: HostHistory;
  readonly retained: RetainedValues;
  readonly files: LocalSetManager;
  readonly clock: Clock;
  readonly platform: BootPlatform;
  readonly logger: Logger;
  /** The member that has sent an event; "" if it is unknown. */
  senderOf(event: UserEvent): string;
  /** Why the agent would not start again; "" if it would. */
  startFault(): Promise<string>;
}
