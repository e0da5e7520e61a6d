/** What an agent adds to Serf, as far as the doctor reads it: reports, event handlers, and joins when it is alone. */
import { AgentHistory } from "../../lib/agent/history/agent_history.ts";
import { EventHandlers } from "../../lib/handlers/event_handlers.ts";
import { Reporter } from "../../lib/agent/diagnosis/reporter.ts";
import { JoinLoop } from "../../lib/agent/join/join_loop.ts";
import type { Address } from "../../lib/base/address.ts";
import { JoinError } from "../../lib/base/errors.ts";
import type { Storage } from "../../lib/base/ports.ts";
import { Journal } from "../../lib/health/history/journal.ts";
import { joinFaultText } from "../../lib/agent/join_fault.ts";
import type { Keyring } from "../../lib/memberlist/network/keyring.ts";
import type { MemberlistOptions } from "../../lib/memberlist/options.ts";
import type { JoinResult } from "../../lib/memberlist/push_pull/joiner.ts";
import type { ScriptOptions, ScriptResult } from "../../lib/platform/platform.ts";
import type { SerfEvent } from "../../lib/serf/events.ts";
import type { SerfLife } from "../../lib/sim/serf_life.ts";
import type { SimNode } from "../../lib/sim/sim_node.ts";

export type Member = SimNode<SerfLife>;

const SNAPSHOT_PATH = "/var/lib/serf/snapshot";
/** The default of `retry_interval`. */
const RETRY_MS = 30_000;

export interface AgentSettings {
  readonly keyring: Keyring | undefined;
  /** @default {the address of the host} */
  readonly advertise?: Address | undefined;
  readonly memberlist?: Partial<MemberlistOptions>;
  /** True for an agent that gives no reports and has no death watch. */
  readonly isHashicorp?: boolean;
  /** The addresses that the agent joins when it is alone. */
  readonly joins: readonly Address[];
}

/** The agent of a simulated member, from a start to the next end. */
export class SimAgent {
  readonly reporter: Reporter;
  readonly handlers: EventHandlers;
  /** What the agent remembers, also of its earlier runs. */
  readonly past: AgentHistory;
  /** How the event handler ends from now on. */
  handlerEnd: "well" | "failed" | "never" = "well";
  readonly #life: SerfLife;
  readonly #settings: AgentSettings;

  /**
   * @param member has just been started.
   * @param storage the file of the agent's history.
   */
  constructor({ name, life, process, logger }: Member, settings: AgentSettings, storage: Storage) {
    this.#life = life;
    this.#settings = settings;
    const { serf, history } = life;
    this.handlers = new EventHandlers(
      [{
        script: "/usr/local/bin/notify",
        filters: [{ kind: "user", name: "" }],
        tags: new Map(),
        timeoutMs: 0,
        parallel: 1,
        once: false,
        retained: false,
      }],
      serf,
      { clock: process, runScript: (_, options) => this.#runScript(options) },
      logger,
    );
    this.past = new AgentHistory(process, name, new Journal(process, logger, { storage, node: name }));
    this.past.onStart();
    this.handlers.onFailure = (command, failure) => this.past.onHandlerFailure(command, failure);
    const sources = {
      clock: process,
      serf,
      history: history!,
      handlers: this.handlers,
      snapshotPath: SNAPSHOT_PATH,
      past: this.past,
    };
    this.reporter = new Reporter(sources);
    const member = { serf, contact: () => this.#join(), onAttempt: () => {} };
    const plan = {
      addresses: [],
      whenAlone: () => settings.joins,
      pauseMaxMs: RETRY_MS,
      replay: true,
      keepJoining: false,
    };
    void new JoinLoop(member, plan, process, logger).start();
  }

  onEvent(event: SerfEvent): void {
    this.past.onEvent(event);
    this.reporter.onEvent(event);
    this.handlers.onEvent(event);
  }

  /** Answers the request of another agent for a history or a report. */
  answer(request: Uint8Array): Uint8Array | null {
    return this.past.answer(request) ?? this.reporter.answer(request);
  }

  /** The process did not run for this time. */
  onStall(lengthMs: number): void {
    this.reporter.onStall(lengthMs);
    this.past.onStall(lengthMs);
  }

  async #runScript({ onOutput }: ScriptOptions): Promise<ScriptResult> {
    if (this.handlerEnd === "never") await new Promise(() => {});
    if (this.handlerEnd === "well") return { failure: undefined, inputFailure: undefined };
    onOutput(new TextEncoder().encode("notify: cannot connect to the database\n"));
    return { failure: "exit status 3", inputFailure: undefined };
  }

  /** Joins as `Agent.tryJoin()` does. */
  async #join(): Promise<JoinResult> {
    const { joins } = this.#settings;
    const texts = joins.map(String);
    this.reporter.onJoinBegun(texts);
    const result = await new Promise<JoinResult>((resolve) => {
      this.#life.join(joins, (contacted, failures) => resolve({ contacted, failures }));
    });
    const error = new JoinError(result.failures);
    this.reporter.onJoin(texts, result.contacted > 0 ? "" : joinFaultText(error));
    if (result.contacted === 0) throw error;
    this.reporter.onAddressesFailed(result.failures);
    return result;
  }
}
