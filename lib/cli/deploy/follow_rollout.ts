/** Starts a planned rollout and tracks it until it finishes, even if the coordinating agent restarts. */
import { errorText } from "../../base/error_text.ts";
import { DEFAULT_LIMITS } from "../../deploy/model/limits.ts";
import { flagOf } from "../../deploy/model/options.ts";
import type { Outcome } from "../../deploy/model/outcome.ts";
import type { HostResult, RolloutEnd, RolloutPlan, RolloutProgress } from "../../deploy/model/progress.ts";
import type { RetainedValue } from "../../retained/listing.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { RpcError } from "../../rpc/rpc_error.ts";
import { sleep } from "../../support/timing.ts";
import { type CommandContext, CommandFailure } from "../command.ts";
import { connectToAgent } from "../rpc_options.ts";
import { type RollbackPreview, sayAutoRollback, sayTakingBack } from "./advice_text.ts";
import type { SentRequest } from "./option_flags.ts";
import { ProgressScreen } from "./progress_screen.ts";

/** The polling interval grows within these limits, so that a short rollout returns promptly. */
const POLL_MS_MIN = 10;
export const POLL_MS_MAX = 200;

const LOST_TEXT = "No more hosts will start deploying, and deployments in progress will finish on their own";

export interface Followed {
  readonly plan: RolloutPlan;
  readonly results: readonly HostResult[];
  /** Undefined after a second Ctrl-C. */
  readonly end: RolloutEnd | undefined;
}

export interface RolloutContext extends CommandContext {
  /** Lets a command with fewer flags than `serf rollout` adapt the leader's hints. */
  readonly reword?: (progress: RolloutProgress) => RolloutProgress;
  /** Returns the command's last line, if it has its own. `back` and `plan` belong to the automatic rollback. */
  readonly closingNote?: (outcome: Outcome, back?: Outcome, plan?: RolloutPlan) => string | undefined;
  /** Lets a command that has left members out report them. Gets the rollout's exit code, and returns its own. */
  readonly finalCode?: (exitCode: number) => number;
}

export class RolloutFollower {
  readonly #context: RolloutContext;
  readonly #abandoned = Promise.withResolvers<undefined>();
  readonly #unlisteners: readonly (() => void)[];
  #client: RpcClient;
  #interrupts = 0;

  /** Call {@linkcode close} when done. */
  constructor(context: RolloutContext, client: RpcClient) {
    this.#context = context;
    this.#client = client;
    this.#unlisteners = [
      context.platform.onSignal("SIGINT", () => this.#onInterrupt()),
      // Ignore SIGHUP, so that a disconnected terminal doesn't leave the deployment half finished.
      context.platform.onSignal("SIGHUP", () => {}),
    ];
  }

  async follow(plan: RolloutPlan): Promise<Followed> {
    const screen = new ProgressScreen(this.#context);
    const followed = { plan, results: [] };
    const end = await Promise.race([this.#abandoned.promise, this.#poll(followed, screen)]).finally(() =>
      screen.close()
    );
    return { ...followed, end };
  }

  /** Asks for a dry run of the rollback with the same selection. */
  async previewRollback(request: SentRequest & { readonly name: string }): Promise<RollbackPreview> {
    // The rollout is still running after a second Ctrl-C, and its records are not final.
    if (this.#interrupts > 1) return {};
    const preview = this.#client.ask("rollback", { ...request, keepFiles: false, dryRun: true }).then(
      (plan) => ({ plan }),
      (error) => error instanceof RpcError && error.reply !== undefined ? { refusal: error.message } : {},
    );
    return await Promise.race([this.#abandoned.promise, preview]) ?? {};
  }

  /** The currently retained value. Undefined if there is none, or if the agent does not answer. */
  async retainedValue(name: string): Promise<RetainedValue | undefined> {
    const values = await Promise.race([this.#abandoned.promise, this.#client.retained().catch(() => [])]);
    return values?.find((value) => value.name === name);
  }

  close(): void {
    this.#client.close();
    for (const unlisten of this.#unlisteners) unlisten();
  }

  /** A second Ctrl-C must exit even if the agent is not responding. */
  #onInterrupt(): void {
    this.#interrupts++;
    if (this.#interrupts > 1) this.#abandoned.resolve(undefined);
  }

  /** @param followed updated in place with the latest plan and results. */
  async #poll(
    followed: { plan: RolloutPlan; readonly results: HostResult[] },
    screen: ProgressScreen,
  ): Promise<RolloutEnd> {
    const { platform: { clock }, result } = this.#context;
    const { results } = followed;
    const isTypedRollback = followed.plan.wayBack !== undefined;
    const beganMs = clock.nowMs();
    for (let isFirst = true;; isFirst = false) {
      const stop = this.#interrupts > 0;
      const progress = await this.#ask(followed.plan, results.length, stop, screen);
      followed.plan = progress.plan ?? followed.plan;
      results.push(...progress.results);
      const { targets, current, wayBack } = followed.plan;
      if (isFirst && wayBack !== undefined) {
        if (isTypedRollback) sayTakingBack(result, wayBack);
        else sayAutoRollback(result, followed.plan);
      }
      screen.expect(targets);
      screen.show(
        progress,
        new Set([...results.map(({ member }) => member), ...current]).size,
        targets.length,
      );
      if (progress.end !== undefined) return progress.end;
      if (stop) {
        screen.tell(
          "stop",
          "No more hosts will start deploying. Deployments in progress will finish, even if you press Ctrl-C again",
        );
      }
      await sleep(clock, pauseMsAfter(progress, clock.nowMs() - beganMs));
    }
  }

  async #ask(
    plan: RolloutPlan,
    known: number,
    stop: boolean,
    screen: ProgressScreen,
  ): Promise<RolloutProgress> {
    const ask = () =>
      this.#client.ask("rollout-progress", { known, stop, id: plan.id }).then(this.#context.reword);
    const fail = (cause: unknown) =>
      Promise.reject(
        new CommandFailure(`Lost contact with the rollout's agent: ${errorText(cause)}. ${LOST_TEXT}`, {
          cause,
        }),
      );
    return await ask().catch(async (error) => {
      if (!plan.restartsLeader || this.#interrupts > 1) return await fail(error);
      const restartMs = Number(this.#context.flags.durationNs(flagOf("restartTimeout")) ?? 0n) / 1e6;
      screen.tell("wait", "Waiting for this agent to restart. -restart-timeout ends the wait");
      this.#client.close();
      this.#client = await reconnect(this.#context, restartMs || DEFAULT_LIMITS.restartMs);
      return await ask().catch(fail);
    });
  }
}

/** Polls less often during a file transfer, when no host is deploying and requests would only slow the leader down. */
function pauseMsAfter({ sending }: RolloutProgress, elapsedMs: number): number {
  const sendingMs = sending?.isOver === false ? sending.durationMs : 0;
  return Math.min(POLL_MS_MAX, Math.max(POLL_MS_MIN, elapsedMs / 200, sendingMs / 5));
}

/** Each attempt reads the token again, because a restarted agent has new tokens. */
async function reconnect(context: CommandContext, limitMs: number): Promise<RpcClient> {
  const { clock } = context.platform;
  const endMs = clock.nowMs() + limitMs;
  for (;;) {
    let client: RpcClient | undefined;
    try {
      await sleep(clock, POLL_MS_MAX);
      client = await connectToAgent(context);
      await client.accepted;
      return client;
    } catch (cause) {
      client?.close();
      if (clock.nowMs() < endMs) continue;
      throw new CommandFailure(
        `The agent did not come back after its restart: ${
          errorText(cause)
        }. Start it, then run 'serf deployed'`,
        { cause },
      );
    }
  }
}
