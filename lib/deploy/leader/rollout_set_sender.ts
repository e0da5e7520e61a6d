/**
 * Delivers a rollout's files to the hosts being updated.
 *
 * A rollout may reuse files from an earlier version. If those files change while the rollout is waiting to start, the
 * updated files are sent too.
 */
import type { FileChoice } from "../file_choice/file_choice.ts";
import type { FileDistribution } from "../file_sets/file_distribution.ts";
import type { TransferView } from "../model/transfer_view.ts";
import { newId } from "../peers/cluster.ts";
import { receiversOf } from "../file_choice/file_plan.ts";
import type { Fleet } from "../fleet/fleet.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import type { ReleaseRecorder } from "./release_recorder.ts";
import type { RolloutState } from "./rollout_state.ts";

export class RolloutSetSender {
  /** Undefined for a rollback, and after a restart of the leader. */
  choice: FileChoice | undefined = undefined;
  readonly #leader: LeaderContext;
  readonly #state: RolloutState;
  readonly #fleet: Fleet;
  #distribution: FileDistribution | undefined = undefined;
  /** What the plan is based on. */
  #chosen: string;

  constructor(leader: LeaderContext, state: RolloutState, fleet: Fleet) {
    this.#leader = leader;
    this.#state = state;
    this.#fleet = fleet;
    this.#chosen = this.#summary();
  }

  get view(): TransferView | undefined {
    return this.#distribution?.view;
  }

  /**
   * Resolves once every target has either received the files or failed to get them. Any earlier transfer stays open
   * until then, so that the hosts keep the pieces that the two sets share.
   */
  async deliver(isEnding: () => boolean): Promise<void> {
    const { files, cluster } = this.#leader;
    const { plan, settings } = this.#state;
    const earlier = this.#distribution;
    this.#distribution = files.createDistribution(earlier ? newId(cluster.random) : plan.id, settings);
    await this.#distribution.deliver(receiversOf(plan, this.#fleet.facts), isEnding).finally(() =>
      earlier?.end()
    );
  }

  /** See {@linkcode FileChoice.atTurn}. @returns true if the files have changed, or what is known about the secrets. */
  async chooseAgain(recorder: ReleaseRecorder): Promise<boolean> {
    if (this.choice === undefined) return false;
    const before = this.#chosen;
    const requested = recorder.request!.revision.stamp;
    const turn = () => ({ requested, stamp: recorder.nextRevision().stamp });
    this.#state.settings = await this.choice.atTurn(this.#fleet, turn);
    return (this.#chosen = this.#summary()) !== before;
  }

  end(): void {
    this.#distribution?.end();
  }

  #summary(): string {
    const { name, files, someSet, retain, secrets } = this.#state.settings;
    const sent = secrets?.sends.map(({ file, key, kind }) => [file, key, kind]);
    return JSON.stringify([files, someSet, retain, sent, this.#leader.files.secrets.log.changesOf(name)]);
  }
}
