/**
 * Lets a host catch up on a secret that it missed while it was down or cut off, if the event has a retained value. The
 * host reruns its own version. If it has also missed the retained version, the ordinary catch-up brings the secret.
 */
import { Timer } from "../../base/timer_heap.ts";
import { REPEATED_MAX } from "../file_sets/set_search.ts";
import { byRank, DROPPED, type SecretRun, type Send } from "../model/sends.ts";
import type { RunRequest } from "../model/run_request.ts";
import { isAlone } from "../../peers/roster.ts";
import { versionIn } from "../../retained/entry.ts";
import { begunRuns, type RecordedRun } from "../records/record.ts";
import type { HostSecrets } from "../secrets/calls.ts";
import { differingSecrets, keyIn } from "../secrets/choice.ts";
import type { HostChoice } from "../secrets/host_choice.ts";
import type { Host } from "./host.ts";
import type { HostState } from "./host_state.ts";

/** A partition that is too short to restart the agent is noticed only by asking a few members again. */
const CHECK_MS = 120_000;
const RETRY_MS = 5_000;

export interface SecretsOwner {
  /** True while a rollout, a run or a catch-up of the event is under way or due. */
  isBusy(name: string): boolean;
  rerun(request: RunRequest): Promise<void>;
  onChecked(): void;
}

interface Watch {
  readonly timer: Timer;
  /**
   * True at startup, and after hearing of a send late. Otherwise, the host was reachable when a leader sent or undid the
   * secret, and that rollout decides when the host changes.
   */
  isDue: boolean;
  isChecked: boolean;
  /** True while the host reruns its version, or is about to ask again whether it must. */
  isPending: boolean;
}

export class MissedSecrets {
  readonly #host: Host;
  readonly #state: HostState;
  readonly #owner: SecretsOwner;
  readonly #watches = new Map<string, Watch>();

  constructor(host: Host, state: HostState, owner: SecretsOwner) {
    this.#host = host;
    this.#state = state;
    this.#owner = owner;
  }

  /** True until the host has asked for the first time whether the secrets that it uses are current. */
  isUnchecked(name: string): boolean {
    return this.#watches.get(name)?.isChecked === false && this.#host.files.secrets.log.has(name);
  }

  /** True while the host may still be running with a secret that it is about to replace. */
  isPending(name: string): boolean {
    const isPending = this.#watches.get(name)?.isPending === true && !isAlone(this.#host.cluster.roster);
    return isPending || this.isUnchecked(name);
  }

  /** @param names the events that have a retained value. Call this whenever they or the handlers change. */
  review(names: readonly string[]): void {
    const { clock } = this.#host;
    // A signature covers the secrets, so each rotation of a signed version is a version too.
    const watched = names.filter((name) => {
      const handlers = this.#state.retainedHandlersOf(name);
      return handlers.some(({ files }) => files) && handlers.every(({ signers }) => signers === undefined);
    });
    for (const [name, { timer }] of this.#watches) {
      if (watched.includes(name)) continue;
      clock.disarm(timer);
      this.#watches.delete(name);
    }
    for (const name of watched.filter((name) => !this.#watches.has(name))) {
      const watch: Watch = {
        timer: new Timer(() => void this.#check(name, watch)),
        isDue: true,
        isChecked: false,
        isPending: false,
      };
      this.#watches.set(name, watch);
      clock.arm(watch.timer, 0);
    }
  }

  async #check(name: string, watch: Watch): Promise<void> {
    const { clock, files, records } = this.#host;
    const isWatched = () => this.#watches.get(name) === watch;
    const hasRun = begunRuns(records.of(name)).length > 0;
    const choice = hasRun && !this.#owner.isBusy(name)
      ? await files.presentSecrets(name, watch.isDue ? REPEATED_MAX : 8)
      : undefined;
    if (!isWatched()) return;
    if (files.secrets.log.takeLateNews(name)) watch.isDue = true;
    const isSettled = choice !== undefined && choice.awaited.length === 0 && !this.#owner.isBusy(name);
    const { runs } = records.of(name);
    const last = begunRuns({ runs }).at(-1);
    // An attempt that failed before its handler started is not repeated.
    const isOutdated = isSettled && watch.isDue && last?.state === "ok" &&
      [last, runs.at(-1)!].every(({ secrets = [] }) => differingSecrets({ secrets }, choice).length > 0);
    const isHeldBack = isOutdated && !isSafeToTake(choice, last, files.secrets.log.of(name));
    const rerun = isOutdated && !isHeldBack && last.revision && last.payload !== undefined &&
      this.#owner.rerun({
        trigger: "catch-up",
        isForSecrets: true,
        name,
        payload: last.payload,
        lTime: "0",
        revision: last.revision,
        by: "",
        from: "",
        ...last.files ? { files: last.files.id } : { hasNoFiles: true },
      });
    watch.isDue &&= hasRun && (!isSettled || isHeldBack || isAlone(this.#host.cluster.roster));
    watch.isPending = Boolean(rerun);
    if (!watch.isChecked) {
      watch.isChecked = true;
      this.#owner.onChecked();
    }
    await rerun;
    const isSoon = watch.isDue && !isHeldBack && !choice?.awaited.length;
    // An agent that is alone may reach its cluster before the next check.
    watch.isPending = isSoon && choice !== undefined && files.secrets.log.has(name);
    if (isWatched()) clock.arm(watch.timer, isSoon ? RETRY_MS : CHECK_MS);
  }
}

/** A copy that came or went with a version may not suit this host's, unless the two have worked together. */
function isSafeToTake(choice: HostChoice, last: RecordedRun, sends: readonly Send[]): boolean {
  const { secrets = [], payload = "", files } = last;
  const { version } = versionIn({ payload });
  return differingSecrets({ secrets }, choice).every((file) => {
    const key = keyIn(choice, file);
    const [present, chosen] = [{ secrets }, choice].map((run) => sendIn(run, file, sends));
    // Before 3.0.0, a secret was a part of the set, so the same build had another ID.
    const hasWorked = choice.inquiry.hosts.flatMap(({ runs }) => runs).some((run) =>
      run.isOk && run.version === version && keyIn(run, file) === key &&
      (run.files === (files?.id ?? "") || chosen?.isMigrated)
    );
    return present === undefined || chosen && byRank(chosen, present) > 0
      ? hasWorked || sends.some((send) => send.kind === "rotation" && send.file === file && send.key === key)
      : (hasWorked || present.kind !== "release") && wasRolledBack(present, choice, version, sends);
  });
}

/** An older copy is due only after a rollback that has worked on other hosts. Otherwise, the host has merely lost a tag. */
function wasRolledBack(present: Send, choice: HostChoice, version: string, sends: readonly Send[]): boolean {
  const { file, key, undone } = present;
  const { hosts } = choice.inquiry;
  const users = hosts.flatMap(({ runs }) => runs.slice(-1))
    .filter((run) => keyIn(run, file) === keyIn(choice, file));
  // No other host uses this host's own certificate, but others may have returned to theirs.
  const hasReturned = ({ runs }: HostSecrets) => {
    const last = runs.findLastIndex((run) => keyIn(run, file) === key);
    return last >= 0 && runs.slice(last + 1).some((run) => {
      const send = sendIn(run, file, sends);
      return run.isOk && (send ? byRank(send, present) < 0 : keyIn(run, file) === DROPPED);
    });
  };
  return undone.length > 0 && (users.some(({ isOk }) => isOk) || hosts.some(hasReturned)) &&
    users.every((run) => run.isOk || run.version !== version);
}

function sendIn(run: Pick<SecretRun, "secrets">, file: string, sends: readonly Send[]): Send | undefined {
  const use = run.secrets.find((each) => each.file === file);
  return sends.find(({ id }) => id === use?.send);
}
