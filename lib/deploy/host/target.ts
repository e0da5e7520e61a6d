/** Answers the agents that lead roll-outs, and runs each roll-out at most once. */
import type { Of } from "../../base/schema.ts";
import { shellCommand } from "../../base/shell_command.ts";
import { type EventHandler, namesEvent } from "../../handlers/event_handler.ts";
import type { HostServices } from "../../services/host_services.ts";
import { ADOPT, ENDED, type HostFacts, PLAN, RELEASE, type RunState, START, STATUS } from "../calls.ts";
import type { EventOrder, Roster } from "../cluster.ts";
import { userOf } from "../labels.ts";
import { boundedLimits } from "../limits.ts";
import type { PeerCalls } from "../peer_calls.ts";
import {
  isSamePlace,
  isValidEvent,
  type Place,
  type PlacedEvent,
  SENDER_LENGTH_MAX,
  versionIn,
} from "../retained/entry.ts";
import type { Deployer } from "./deployer.ts";
import type { HostState } from "./host_state.ts";
import type { Leases } from "./leases.ts";
import { newestOf, newestPlace, withMarks } from "./marks.ts";
import { checkedBy, drainedBy } from "./own_handlers.ts";
import { ENDED_TEXT } from "./record.ts";
import type { Records } from "./records.ts";
import type { Phase, Run } from "./run.ts";
import { type Occasion, verdictOf } from "./verdict.ts";

/** The maximum number of roll-outs that run on this host. */
const RUNNING_MAX = 16;

const UNKNOWN: RunState = { step: "unknown", failure: "", output: [] };

/** A leader of version 1.3.0 takes any other step for the end. */
const STEP_OF: Readonly<Record<Phase, RunState["step"]>> = {
  starting: "draining",
  draining: "draining",
  waiting: "running",
  running: "running",
  restarting: "checking",
  checking: "checking",
  ok: "ok",
  failed: "failed",
};

export interface TargetParts {
  readonly roster: Pick<Roster, "state" | "localMember">;
  readonly calls: Pick<PeerCalls, "ask" | "serve">;
  readonly order: Pick<EventOrder, "hear">;
  readonly state: HostState;
  readonly deployer: Pick<Deployer, "rollOut" | "holds">;
  readonly records: Pick<Records, "of" | "put" | "save">;
  readonly leases: Pick<Leases, "request" | "isWanted" | "release">;
  readonly services: Pick<HostServices, "namesOf" | "failureOf" | "tagsLostBy" | "deploymentTags">;
  /** A random number above 0. */
  readonly process: number;
}

export class RolloutTarget {
  readonly #parts: TargetParts;

  constructor(parts: TargetParts) {
    this.#parts = parts;
  }

  serve(): void {
    const { calls } = this.#parts;
    calls.serve(PLAN, (request) => this.#plan(request));
    calls.serve(START, (request) => this.#start(request));
    calls.serve(STATUS, (request) => this.#find(request.name, request) ?? UNKNOWN);
    calls.serve(ADOPT, (event) => ({ isAdopted: this.#adopt(event) }));
    calls.serve(RELEASE, ({ id }) => {
      this.#parts.leases.release(id);
      return {};
    });
  }

  /** None unless the host is a target. A handler with `once` would need the other hosts to agree. */
  #handlersOf(name: string): EventHandler[] {
    const handlers = this.#parts.state.handlersOf(name).filter(({ once }) => !once);
    return this.#parts.roster.state === "alive" && handlers.some((handler) => namesEvent(handler, name))
      ? handlers
      : [];
  }

  #plan({ name, version, stamp, lease }: Of<typeof PLAN.request>): HostFacts {
    const { roster, order, state, leases, process } = this.#parts;
    // A leader of version 1.3.0 sends a stamp even for a dry run, but no lease.
    if (lease !== undefined) order.hear(name, stamp);
    const holder = lease && leases.request(lease);
    const handlers = this.#handlersOf(name);
    const { record, value, underWay } = state.situationOf(name);
    const last = newestOf(
      [newestPlace(record), value?.place, ...underWay].flatMap((place) => place ? [{ place }] : []),
    );
    const current = state.currentVersion(name);
    const previous = state.versionBefore(name, version);
    return {
      ...this.#serviceFacts(handlers),
      process,
      isTarget: handlers.length > 0,
      isWanted: lease !== undefined && leases.isWanted(lease),
      isLeaving: roster.state !== "alive",
      hasOnce: state.handlersOf(name).some(({ once }) => once),
      restarts: handlers.some(({ restarts }) => restarts !== undefined),
      ...last && { lastStamp: last.place.stamp },
      ...current !== undefined && { current },
      ...previous && { previous },
      ...holder && { holder },
    };
  }

  #serviceFacts(
    handlers: readonly EventHandler[],
  ): Pick<HostFacts, "isFailing" | "failure" | "drained" | "drains" | "checks" | "held" | "busy" | "tags"> {
    const { services, deployer: { holds }, state: { runs } } = this.#parts;
    const failure = services.failureOf(checkedBy(handlers));
    const waiting = holds.filter((hold) => hold.failure === "").flatMap(({ targets }) => targets);
    return {
      isFailing: failure !== "",
      failure,
      drained: services.tagsLostBy(drainedBy(handlers)),
      drains: services.namesOf(drainedBy(handlers)),
      checks: services.namesOf(checkedBy(handlers)),
      held: services.namesOf([...waiting, ...runs.paced.flatMap(({ drains }) => drains)]),
      busy: services.namesOf(runs.paced.flatMap(({ checks }) => checks)),
      tags: Object.fromEntries(services.deploymentTags),
    };
  }

  #start(request: Of<typeof START.request>): RunState {
    const { name, payload, lTime, place } = request;
    if (!isValidEvent(request)) return UNKNOWN;
    const known = this.#find(name, place);
    if (known !== undefined || request.process !== this.#parts.process) return known ?? UNKNOWN;
    const requester = { by: userOf(request.by), from: request.from.slice(0, SENDER_LENGTH_MAX) };
    const occasion: Occasion = { way: "rollout", name, payload, lTime, place, ...requester };
    const failure = this.#refusal(occasion);
    if (failure !== "") return { step: "failed", failure, output: [] };
    const { calls, deployer, roster } = this.#parts;
    const onEnded = () => void calls.ask(request.from, ENDED, { name, member: roster.localMember().name });
    return this.#stateOf(deployer.rollOut(occasion, boundedLimits(request), onEnded));
  }

  #refusal(occasion: Occasion): string {
    const { state } = this.#parts;
    const [handler] = this.#handlersOf(occasion.name);
    if (handler === undefined) return "it no longer has a handler for this event";
    const { action } = verdictOf(occasion, handler, state.situationOf(occasion.name));
    if (action !== "run") return "it has had a newer event with this name";
    const running = state.runs.paced.filter((run) => run.occasion.way === "rollout");
    return running.length < RUNNING_MAX ? "" : `${RUNNING_MAX} other roll-outs run on it`;
  }

  #find(name: string, place: Place): RunState | undefined {
    const { state, records } = this.#parts;
    const run = state.runs.rolloutAt(place);
    if (run !== undefined) return this.#stateOf(run);
    const recorded = records.of(name).runs.find((each) =>
      each.way === "rollout" && isSamePlace(each.place, place)
    );
    if (recorded === undefined) return undefined;
    // The handler can have outlived its agent.
    if (recorded.failure === ENDED_TEXT) return UNKNOWN;
    return { step: STEP_OF[recorded.state], failure: recorded.failure, output: [] };
  }

  #stateOf(run: Run): RunState {
    const { services, deployer } = this.#parts;
    const { phase, failure, occasion: { name } } = run;
    const output = run.lines.length > 0 ? run.lines : [run.output.lastLine].filter((line) => line !== "");
    const checked = services.namesOf(run.checks);
    // `ok` means that the host serves.
    const hold = phase === "ok" &&
      deployer.holds.find(({ targets }) =>
        services.namesOf(targets).some((service) => checked.includes(service))
      );
    if (hold && hold.failure !== "") {
      return { step: "failed", failure: `it stays out of DNS, because ${hold.failure}`, output };
    }
    if (hold) {
      return {
        step: "checking",
        failure: "it is out of DNS until it has caught up with the retained values",
        output,
      };
    }
    const queued = `an earlier run has not ended. \`${
      shellCommand("serf rollout -stop -kill", { name })
    }\` ends it`;
    if (STEP_OF[phase] === "draining" && run.drains.length === 0) return { step: "running", failure, output };
    return { step: STEP_OF[phase], phase, failure: phase === "waiting" ? queued : failure, output };
  }

  #adopt(event: PlacedEvent): boolean {
    const { state, records } = this.#parts;
    if (!isValidEvent(event) || state.currentVersion(event.name) !== versionIn(event).version) return false;
    records.put(withMarks(records.of(event.name), this.#handlersOf(event.name), event));
    void records.save();
    return true;
  }
}
