/** Connects retained values and roll-outs with the other parts of an agent. */
import { LogLimiter } from "../../base/log_limiter.ts";
import { type Logger, LogLevel, type Storage } from "../../base/ports.ts";
import type { FailedRun } from "../../health/deployments.ts";
import type { Platform } from "../../platform/platform.ts";
import type { SerfEvent } from "../../serf/events.ts";
import type { Serf } from "../../serf/serf.ts";
import type { AgentTags } from "../agent_tags.ts";
import type { EventHandlers } from "../../handlers/event_handlers.ts";
import { PeerCalls } from "../peer_calls.ts";
import { RetainedValues } from "../retained/retained_values.ts";
import { CatchUp } from "./catch_up.ts";
import type { LeaderParts, Rollout, RolloutRequest } from "./rollout.ts";
import { RolloutTarget } from "./rollout_target.ts";
import { RunOrder } from "./run_order.ts";
import { RunRecords } from "./run_records.ts";

/** The maximum burst and rate of log lines. Other members cause them. */
const LINES_BURST = 600;
const LINES_PER_SECOND = 1;
/** A report has room for so many failed runs. */
const FAILURES_MAX = 16;

export interface DeploymentParts {
  readonly serf: Serf;
  readonly handlers: EventHandlers;
  readonly tags: AgentTags;
  readonly platform: Pick<Platform, "clock" | "random">;
  readonly logger: Logger;
  /** The file of the retained values. */
  readonly storage: Storage | undefined;
  /** Writes the end of a roll-out into the history. */
  record(name: string, summary: string): void;
}

export class Deployments {
  readonly retained: RetainedValues;
  readonly #leader: LeaderParts;
  readonly #records: RunRecords;
  readonly #catchUp: CatchUp;

  /** Create it before the handlers restore their events, and before the first result of a check. */
  constructor({ serf, handlers, tags, platform, storage, record, logger: unlimited }: DeploymentParts) {
    const { clock, random } = platform;
    const calls = new PeerCalls(serf, clock);
    const logger = new LogLimiter(clock, unlimited, LINES_BURST, LINES_PER_SECOND);
    const retained = this.retained = new RetainedValues(serf, calls, platform, unlimited, storage);
    const { table } = retained;
    const records = this.#records = new RunRecords(
      handlers.notes,
      clock,
      (name) => table.valueOf(name) !== undefined,
    );
    const parts = { clock, handlers, tags, records };
    const order = handlers.gate = new RunOrder(records, table, logger);
    this.#catchUp = new CatchUp(serf, retained, order, parts, logger);
    for (const [name, { stamp }] of records.places) serf.events.onStamp(name, stamp);
    new RolloutTarget(serf, calls, parts, logger, 1 + random.below(2 ** 32));
    const onEnded = (name: string, summary: string) => {
      if (serf.state === "shutdown") return;
      unlimited.log(LogLevel.info, `agent: The roll-out of '${name}' has ended. ${summary}`);
      record(name, summary);
    };
    this.#leader = { serf, calls, clock, retained, onEnded };
  }

  /** The retained events that have failed at their last run on this host. */
  get failures(): FailedRun[] {
    return this.#records.failures.filter(({ name }) => this.retained.table.valueOf(name) !== undefined).slice(
      -FAILURES_MAX,
    );
  }

  /** See {@linkcode Rollout.plan}. */
  async plan(request: RolloutRequest): Promise<Rollout> {
    // Loaded on demand, because few agents lead roll-outs.
    const { Rollout } = await import("./rollout.ts");
    return await Rollout.plan(this.#leader, request);
  }

  /** With other tags, other handlers of this host can match. */
  onEvent(event: SerfEvent): void {
    const self = this.#leader.serf.localMember().name;
    if (event.type === "member-update" && event.members.some(({ name }) => name === self)) {
      this.#catchUp.run();
    }
  }

  stop(): void {
    this.#catchUp.stop();
    this.retained.close();
  }
}
