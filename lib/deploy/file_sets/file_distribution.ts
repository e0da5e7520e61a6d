/**
 * Tells the hosts in a rollout to download the files, and tracks their progress. No host starts deploying until the
 * transfer is over.
 */
import type { Of } from "../../base/schema.ts";
import { Timer } from "../../base/timer_heap.ts";
import { type FileSet, summaryOfSet, totalBytes } from "../../transfer/file_set.ts";
import type { Claim, Progress } from "../../transfer/file_sets.ts";
import { sleep } from "../../support/timing.ts";
import type { TransferView } from "../model/transfer_view.ts";
import type { Cluster } from "../peers/cluster.ts";
import { OFFER, OFFER_MS, STALL_MS } from "./calls.ts";
import { NOT_BEGUN } from "./file_claims.ts";
import { PollPause } from "./poll_pause.ts";

/** Limits the leader's polling rate in a large cluster. */
const HOSTS_PER_SECOND = 200;
/** The leader stops waiting for a host that is silent for this long. If its run starts later, it fetches the files. */
const SILENT_MS = 10_000;
/** The view names at most this many hosts. */
const NAMED_MAX = 16;

/** Finds the rollout's file set. `claim` is the leader's own claim, if the leader has the files. */
export type FindSet = () => Promise<{ readonly set: FileSet; readonly claim: Claim | undefined } | undefined>;

/** A rollout's ID, event name and leader. */
type OfferHeader = Omit<Of<typeof OFFER.request>, "set">;

interface Receiver extends Progress {
  readonly heardAtMs: number;
}

export class FileDistribution {
  readonly #cluster: Cluster;
  readonly #findSet: FindSet;
  readonly #offer: OfferHeader;
  readonly #hosts = new Map<string, Receiver>();
  readonly #renewal = new Timer(() => void this.#renew());
  /** The hosts that did not have the whole set when they were first asked. */
  #receivers: readonly string[] = [];
  #set: FileSet | undefined = undefined;
  #claim: Claim | undefined = undefined;
  #beganMs = 0;
  #endedMs: number | undefined = undefined;
  #isOver = false;

  constructor(cluster: Cluster, offer: OfferHeader, findSet: FindSet) {
    this.#cluster = cluster;
    this.#findSet = findSet;
    this.#offer = offer;
  }

  /** Undefined until some host is known to be missing part of the set. */
  get view(): TransferView | undefined {
    const set = this.#set;
    const hosts = this.#receivers.map((member) => [member, this.#hosts.get(member)!] as const);
    if (set === undefined || hosts.length === 0) return undefined;
    const lacking = hosts.filter(([, { isWhole }]) => !isWhole);
    return {
      ...summaryOfSet(set),
      hosts: hosts.length,
      share: hosts.reduce((sum, [, host]) => sum + this.#shareOf(host), 0) / hosts.length,
      durationMs: Math.round((this.#endedMs ?? this.#cluster.clock.nowMs()) - this.#beganMs),
      isOver: this.#endedMs !== undefined,
      lacking: lacking.slice(0, NAMED_MAX).map(([member, host]) => ({
        member,
        share: this.#shareOf(host),
        failure: this.#failureOf(host),
      })),
    };
  }

  /** Call this only once. Resolves when every host has either received the files or failed to get them. */
  async deliver(members: readonly string[], isEnding: () => boolean): Promise<void> {
    const { clock } = this.#cluster;
    this.#beganMs = clock.nowMs();
    const found = members.length === 0 ? undefined : await this.#findSet();
    if (found === undefined) return;
    this.#set = found.set;
    this.#claim = found.claim;
    const fresh = { ...NOT_BEGUN, heardAtMs: clock.nowMs() };
    for (const member of members) this.#hosts.set(member, fresh);
    clock.arm(this.#renewal, OFFER_MS / 3);
    await this.#ask(members);
    this.#receivers = members.filter((member) => !this.#hosts.get(member)!.isWhole);
    const pause = new PollPause();
    for (let waiting = this.#receivers; !isEnding(); await this.#ask(waiting)) {
      waiting = waiting.filter((member) => this.#isFetching(this.#hosts.get(member)!));
      if (waiting.length === 0) break;
      const pauseMs = pause.nextMs(clock.nowMs() - this.#beganMs, this.#lowestShare(waiting));
      await sleep(clock, Math.max(pauseMs, 1_000 * waiting.length / HOSTS_PER_SECOND));
    }
    this.#endedMs = clock.nowMs();
  }

  /** Withdraws the offers, so that hosts can delete the files unless they have deployed them. */
  end(): void {
    const { clock, calls } = this.#cluster;
    this.#isOver = true;
    clock.disarm(this.#renewal);
    this.#claim?.release();
    void calls.askAll([...this.#hosts.keys()], OFFER, this.#offer);
  }

  /** The progress to display. Reaches 100% only when the set is complete. */
  #shareOf(host: Receiver): number {
    return host.isWhole ? 1 : Math.min(0.99, this.#presentShare(host));
  }

  #presentShare({ presentBytes }: Receiver): number {
    return Math.max(0, presentBytes / Math.max(1, totalBytes(this.#set!)));
  }

  #lowestShare(members: readonly string[]): number {
    return members.reduce(
      (lowest, member) => Math.min(lowest, this.#presentShare(this.#hosts.get(member)!)),
      1,
    );
  }

  #isFetching(host: Receiver): boolean {
    return !host.isWhole && this.#failureOf(host) === "";
  }

  #failureOf({ failure, idleMs, heardAtMs }: Receiver): string {
    const nowMs = this.#endedMs ?? this.#cluster.clock.nowMs();
    if (failure !== "") return failure.slice(0, 512);
    if (idleMs >= STALL_MS) return "it has received no data for a minute";
    return nowMs - heardAtMs >= SILENT_MS ? "it is not responding" : "";
  }

  async #ask(members: readonly string[]): Promise<void> {
    const { clock, calls } = this.#cluster;
    await calls.askEach(members, async (member) => {
      const progress = this.#isOver
        ? undefined
        : await calls.ask(member, OFFER, { ...this.#offer, set: this.#set! });
      // Freeze the view once the transfer has ended.
      if (progress && this.#endedMs === undefined) {
        this.#hosts.set(member, { ...progress, heardAtMs: clock.nowMs() });
      }
      return progress;
    });
  }

  /** Renews the offers, so that the hosts keep the files until the rollout ends. */
  async #renew(): Promise<void> {
    this.#cluster.clock.arm(this.#renewal, OFFER_MS / 3);
    await this.#ask([...this.#hosts.keys()]);
  }
}
