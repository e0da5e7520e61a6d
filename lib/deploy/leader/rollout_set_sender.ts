/**
 * Delivers a rollout's files to the hosts being updated.
 *
 * With `-keep-files`, a rollout reuses files from an earlier version. If those files change while the rollout is
 * waiting to start, the updated files are sent too.
 */
import type { FileDistribution } from "../file_sets/file_distribution.ts";
import type { Revision } from "../../retained/revision.ts";
import type { TransferView } from "../model/transfer_view.ts";
import { newId } from "../peers/cluster.ts";
import { receiversOf } from "../file_choice/file_plan.ts";
import type { Fleet } from "../fleet/fleet.ts";
import type { KeepFilesResolver } from "../file_choice/keep_files_resolver.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import type { RolloutState } from "./rollout_state.ts";

export class RolloutSetSender {
  /** Only with `-keep-files`. */
  kept: KeepFilesResolver | undefined = undefined;
  readonly #leader: LeaderContext;
  readonly #state: RolloutState;
  readonly #fleet: Fleet;
  #distribution: FileDistribution | undefined = undefined;

  constructor(leader: LeaderContext, state: RolloutState, fleet: Fleet) {
    this.#leader = leader;
    this.#state = state;
    this.#fleet = fleet;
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

  /** See {@linkcode KeepFilesResolver.atTurn}. @returns true if the settings have changed. */
  async updateBase(requested: Revision | undefined): Promise<boolean> {
    const { settings } = this.#state;
    this.#state.settings = await this.kept?.atTurn(settings, requested) ?? settings;
    return this.#state.settings !== settings;
  }

  end(): void {
    this.#distribution?.end();
  }
}
