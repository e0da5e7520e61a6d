/** The roll-outs that this agent leads. Their code is loaded on demand, because few agents lead one. */
import { type Logger, LogLevel } from "../base/ports.ts";
import { deploymentText, requesterText } from "./labels.ts";
import type { RolloutView } from "./rollout/progress.ts";
import type { RolloutRequest } from "./rollout/request.ts";
import type { LeaderParts, Rollout } from "./rollout/led_rollout.ts";
import { listNames } from "../health/text.ts";

const RUNNING_MAX = 64;
/** The number of ended roll-outs that the agent can still tell about. */
const ENDED_MAX = 16;

/** The part of the agent's history that is about roll-outs. */
export interface RolloutHistory {
  onRollout(name: string, summary: string): void;
  /** A roll-out lets this member restart. */
  onRestart(member: string, name: string): void;
}

export class Leader {
  /** Resolves when a roll-out from before the restart runs again. */
  readonly resumed: Promise<void>;
  readonly #parts: LeaderParts;
  readonly #logger: Logger;
  readonly #history: RolloutHistory;
  /** The oldest first. */
  #rollouts: readonly Rollout[] = [];

  /** @param saved what `parts.save` has got before the restart. */
  constructor(
    parts: Omit<LeaderParts, "onStarted" | "onRestart" | "onEnded">,
    logger: Logger,
    history: RolloutHistory,
    saved: string,
  ) {
    this.#logger = logger;
    this.#history = history;
    this.#parts = {
      ...parts,
      onStarted: (rollout) => this.#onStarted(rollout),
      onRestart: ({ name }, member) => history.onRestart(member, name),
      onEnded: (rollout) => this.#onEnded(rollout),
    };
    this.resumed = saved === ""
      ? Promise.resolve()
      : load().then(({ Rollout }) => Rollout.resume(this.#parts, saved));
  }

  /** See {@linkcode Rollout.plan}. */
  async plan(request: RolloutRequest): Promise<Rollout> {
    if (this.#running.length >= RUNNING_MAX) {
      throw new Error(`This agent leads ${RUNNING_MAX} roll-outs, which is the limit. Wait for their end`);
    }
    return await (await load()).Rollout.plan(this.#parts, request);
  }

  find(id: number): Rollout | undefined {
    return this.#rollouts.find(({ plan }) => plan.id === id);
  }

  /** The running ones, and then the last ended one of each name. @param name "" for all. */
  views(name: string): RolloutView[] {
    const ended = new Map(
      this.#rollouts.filter(({ isOver }) => isOver).map((rollout) => [rollout.name, rollout]),
    );
    return [...this.#running, ...ended.values()].filter((rollout) => name === "" || rollout.name === name)
      .map((rollout) => rollout.view());
  }

  onHostEnded(name: string, member: string): void {
    for (const rollout of this.#running) if (rollout.name === name) rollout.onHostEnded(member);
  }

  /** @returns false if none with this name runs. */
  stop(name: string, why: string): boolean {
    const rollouts = this.#running.filter((rollout) => rollout.name === name);
    for (const rollout of rollouts) rollout.dismiss(why);
    return rollouts.length > 0;
  }

  get #running(): Rollout[] {
    return this.#rollouts.filter(({ isOver }) => !isOver);
  }

  #onStarted(rollout: Rollout): void {
    const view = rollout.view();
    this.#rollouts = [...this.#rollouts, rollout];
    this.#log(`Leading the roll-out of ${deploymentText(view.name, view.version)} ${requesterText(view)}`);
  }

  #onEnded(rollout: Rollout): void {
    const { name, version, by, end, done, results } = rollout.view();
    const ended = this.#rollouts.filter((other) => other.isOver && other !== rollout);
    this.#rollouts = [...ended.slice(1 - ENDED_MAX), rollout, ...this.#running];
    if (this.#parts.roster.state === "shutdown") return;
    this.#log(
      [`The roll-out of ${deploymentText(name, version)} has ended`, end!.summary, end!.fault].filter(Boolean)
        .join(". "),
    );
    // An entry of the history is cut at its end, and readers take the result from its beginning.
    const [counts, ...rest] = end!.summary.split(". ");
    const origin = [version && `Payload \`${version}\``, by && `Requested by ${by}`].filter(Boolean);
    const failed = results.filter(({ status }) => status !== "ok").map(({ member }) => member);
    if (failed.length > 0) rest.unshift(`Not ok: ${listNames(failed)}`);
    if (done > 0) this.#history.onRollout(name, [counts, ...origin, ...rest].join(". "));
  }

  #log(text: string): void {
    this.#logger.log(LogLevel.info, `agent: ${text}`);
  }
}

function load(): Promise<typeof import("./rollout/led_rollout.ts")> {
  return import("./rollout/led_rollout.ts");
}
