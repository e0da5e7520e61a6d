/** The facts that follow from the earlier steps of a sequence. */
import {
  type Act,
  type FleetState,
  hasFiles,
  isRefused,
  leftBy,
  liveHosts,
  partsOf,
  type Run,
  type Version,
} from "./act.ts";
import { isOrder, type Order } from "./notation.ts";

/** Stands for all hosts, also those that join later. */
const ALL = "*";

/** For each key, a set of hosts. */
class HostSets {
  readonly #sets = new Map<string, Set<string>>();

  add(key: string, hosts: readonly string[]): void {
    this.#sets.set(key, new Set([...this.#sets.get(key) ?? [], ...hosts]));
  }

  has(key: string, host: string): boolean {
    const hosts = this.#sets.get(key);
    return hosts !== undefined && (hosts.has(host) || hosts.has(ALL));
  }

  delete(key: string, host?: string): void {
    if (host === undefined) this.#sets.delete(key);
    else this.#sets.get(key)?.delete(host);
  }
}

interface Change {
  readonly version: Version;
  /** The selected hosts. */
  readonly scope: readonly string[];
  /** True if a rollback has followed it. Only `isUndone` is reset when a later rollback names its version. */
  isUndone: boolean;
  wasUndone?: boolean;
}

/** What a command changed, and on which hosts. `both`: a secret, with a version that was failing or missing on some host. */
interface Turn {
  readonly scope: readonly string[];
  changed: "secret" | "version" | "both";
}

export class Past {
  readonly acts: Act[] = [];
  /** The versions that hosts have begun, in the order of their first runs. */
  readonly versions: Version[] = [];
  /**
   * By the text of a version. It is _marked bad_ for a host if a rollback that selected the host has taken it back, or
   * if a rollout that selected the host has stopped on failures while it was not yet on all hosts.
   */
  readonly markedBad = new HostSets();
  /** The part of {@linkcode markedBad} that rollbacks have caused. */
  readonly takenBack = new HostSets();
  /**
   * A version that may or may not count as marked bad. Either a command installed it again after a newer one that a
   * rollback has named, or it failed on the host and was then rolled out only to others.
   */
  readonly leftBehind = new HostSets();
  /** The hosts that a rollback has taken off a version, and on which that has not worked again. */
  readonly takenOff = new HostSets();
  /** By the text of a version: the hosts that it was meant for, and the members that a selection left out. */
  readonly #meantFor = new HostSets();
  readonly #passedBy = new HostSets();
  readonly #turns: Turn[] = [];
  /** The versions that a host has begun by a command, in place of another good version. */
  readonly #changes: Change[] = [];
  /** By the text of a version: the selected hosts of its successful rollouts. */
  readonly succeeded = new HostSets();
  /** The state before each of the last rollouts, if these brought one payload to selected hosts. */
  canaries: { readonly payload: string; readonly before: FleetState }[] = [];
  /** True once a secret was sent to selected hosts, or some were rolled back. */
  maySecretsDiffer = false;
  readonly #worked = new Map<string, Version[]>();
  /** The last version that has worked on all live hosts at once. */
  #common: Version | undefined;

  /** The last change that has selected one of these hosts. */
  lastChange(hosts: readonly string[]): Change | undefined {
    return this.#changes.findLast(({ scope }) => scope.some((host) => host === ALL || hosts.includes(host)));
  }

  /** The versions that have worked on a host, one for each run. */
  workedOn(host: string): readonly Version[] {
    return this.#worked.get(host) ?? [];
  }

  /** The most file sets that a host had to keep at once since this version last worked there, counting a failed run's. */
  fileSetsAfter(text: string, host: string): number {
    const all = this.acts.flatMap(({ runs }) => runs).filter((run) => run.host === host);
    const later = all.slice(all.findLastIndex((run) => run.hasSucceeded && run.version.text === text) + 1)
      .filter(({ version }) => hasFiles(version) && version.text !== text);
    const counts = later.map((last, index) => {
      const kept = [...later.slice(0, index).filter(({ hasSucceeded }) => hasSucceeded), last];
      return new Set(kept.map(({ version }) => version.app)).size;
    });
    return Math.max(0, ...counts);
  }

  /** The last version that has worked on a host, and that no rollback has taken back there. */
  lastGoodOn(host: string): Version | undefined {
    return this.workedOn(host).findLast(({ text }) => !this.takenBack.has(text, host));
  }

  /** True if the version was released only to other hosts while this one was a member. */
  wasLeftOut(text: string, host: string): boolean {
    return this.#passedBy.has(text, host) && !this.#meantFor.has(text, host);
  }

  /** The number of the step that first sent this code. */
  sentAt(app: string | undefined): number {
    return this.acts.findIndex(({ step }) => isOrder(step) && step.app === app);
  }

  /** True for a rollout that changes only the secret, and for a plain rollback if that was the last change. */
  isAboutSecret(act: Act): boolean {
    const { step, selected, runs, before } = act;
    if (step.kind === "rollback") {
      const last = this.#lastTurn(selected);
      // A broken host also goes back to the version that last worked on it.
      const onWorking = runs.filter(({ host }) => before.get(host)!.isWorking);
      const telling = onWorking.length > 0 ? onWorking : runs;
      const keepsVersions = runs.length > 0 && telling.every((run) => replacesNoVersion(act, run));
      return step.payload === undefined &&
        (last?.changed === "secret" || last?.changed === "both" && keepsVersions);
    }
    return step.kind === "rollout" && step.env !== undefined && runs.length > 0 &&
      runs.every(({ host, version: { text } }) =>
        before.get(host)!.version?.text === text && this.lastGoodOn(host)?.text === text &&
        !this.markedBad.has(text, host)
      );
  }

  /** Later commands must treat the versions as if the secret had never changed. */
  addRotation(act: Act): void {
    const order = act.step as Order;
    const last = this.#lastTurn(act.selected);
    if (order.kind === "rollout") this.#turns.push({ scope: scopeOf(act, order), changed: "secret" });
    // The rollback has settled which of the two it is about, and a repetition means the same.
    else if (last?.changed === "both") last.changed = "secret";
    this.maySecretsDiffer ||= hasSelection(order);
  }

  /** True if the host was already broken when the last series of rollbacks first ran on it. */
  wasBrokenBeforeRollback(host: string): boolean {
    const lastRollout = this.acts.findLastIndex((act) =>
      partsOf(act).forward.some((run) => run.host === host)
    );
    const act = this.acts.slice(Math.max(0, lastRollout)).find((each) =>
      partsOf(each).back.some((run) => run.host === host)
    );
    if (act === undefined) return false;
    return !(partsOf(act).forward.find((run) => run.host === host)?.hasSucceeded ??
      act.before.get(host)!.isWorking);
  }

  /** True if the host has lost its disk, and with it the record of its runs, since that step. */
  wasRebuiltAfter(act: Act, host: string): boolean {
    return this.acts.slice(this.acts.indexOf(act)).some(({ step }) =>
      step.kind === "lose" && step.words[0] === host
    );
  }

  hasOnlyFailedOnSomeHost(text: string): boolean {
    return this.acts.flatMap(({ runs }) => runs).some(({ host, version }) =>
      version.text === text && !this.workedOn(host).some((each) => each.text === text)
    );
  }

  hasRun({ text }: Version): boolean {
    return this.versions.some((each) => each.text === text);
  }

  /** The number of the step that has first rolled the version out, even if no host has begun it then. */
  rankOf({ text, payload }: Version): number {
    const begun = this.acts.findIndex((act) => partsOf(act).forward[0]?.version.text === text);
    if (begun >= 0) return begun;
    return this.acts.findIndex(({ step }) => step.kind === "rollout" && step.payload === payload);
  }

  add(act: Act): void {
    const { step, runs, after } = act;
    // Later commands must behave as if a restart had never happened.
    if (step.kind === "restart") return;
    this.acts.push(act);
    for (const { version } of runs) if (!this.hasRun(version)) this.versions.push(version);
    for (const { host, version } of runs) this.#meantFor.add(version.text, [host]);
    if (step.kind === "lose") {
      this.#worked.delete(step.words[0]!);
      for (const { text } of this.versions) this.takenOff.delete(text, step.words[0]!);
    }
    if (isOrder(step) && !isRefused(act)) {
      if (step.kind === "rollback") this.#addRollback(act, step);
      else this.#addRollout(act, step);
    }
    for (const run of runs.filter(({ hasSucceeded }) => hasSucceeded)) {
      const hasCrashed = run === runs.findLast(({ host }) => host === run.host) &&
        !after.get(run.host)!.isWorking;
      if (hasCrashed) continue;
      this.#worked.set(run.host, [...this.workedOn(run.host), run.version]);
      this.takenOff.delete(run.version.text, run.host);
    }
    for (const { host, version } of partsOf(act).back) {
      const { forward } = partsOf(act);
      const left = forward.find((run) => run.host === host)?.version ?? act.before.get(host)!.version;
      // Asking for a newer version by name says nothing against the older one.
      const isForward = left !== undefined && version.payload === act.named &&
        this.rankOf(version) > this.rankOf(left) && !this.#wasRolledOutAfter(left, version);
      if (left !== undefined && left.text !== version.text && !isForward) {
        this.takenOff.add(left.text, [host]);
      }
    }
    const [first, ...others] = liveHosts(after).map(([, state]) =>
      state.isWorking ? state.version : undefined
    );
    if (first !== undefined && others.every((other) => other?.text === first.text)) this.#common = first;
  }

  #addRollout(act: Act, order: Order): void {
    const { exitCode, before } = act;
    const { forward, back } = partsOf(act);
    const payload = order.payload!;
    const version = forward[0]?.version ?? this.#present(act, payload);
    const earlier = this.canaries.filter((canary) => canary.payload === payload);
    if (hasSelection(order)) this.canaries = [...earlier, { payload, before }];
    else if (act.runs.length > 0) this.canaries = [];
    this.maySecretsDiffer ||= order.env !== undefined && hasSelection(order);
    if (version === undefined) return;
    this.#meantFor.add(version.text, order.flags.includes("-retain") ? [ALL] : scopeOf(act, order));
    this.#passedBy.add(version.text, [...before.keys()].filter((host) => !act.selected.includes(host)));
    // Bringing the retained version to a host that is behind only does what its catch-up should have done.
    const isCatchUp = (host: string) =>
      act.retainedBefore === payload && this.succeeded.has(version.text, host) && back.length === 0 &&
      !this.#wasSentBack(host, version) &&
      this.rankOf(before.get(host)!.version ?? version) < this.rankOf(version);
    const isChange = forward.some(({ host }) =>
      this.lastGoodOn(host)?.text !== version.text && !isCatchUp(host)
    );
    if (isChange) {
      this.#changes.push({ version, scope: scopeOf(act, order), isUndone: false });
      this.#turns.push({ scope: scopeOf(act, order), changed: "version" });
    }
    const movesNoHost = forward.every((run) => replacesNoVersion(act, run));
    if (order.env !== undefined && forward.length > 0 && (movesNoHost || !isChange)) {
      this.#turns.push({ scope: scopeOf(act, order), changed: "both" });
    }
    if (back.length > 0) this.#setUndone(act.selected, true);
    if (exitCode !== 1) this.succeeded.add(version.text, scopeOf(act, order));
    // A host that waits for a secret makes the exit code 2, although the version has worked on all the others.
    if (exitCode === 0 || exitCode === 2 && forward.every((run) => run.hasSucceeded)) {
      this.#clear(version, act);
    }
    // Installing a host's own good version again is a repair, whose failure says nothing new about the version.
    const isRepair = act.selected.every((host) => this.lastGoodOn(host)?.text === version.text);
    // Nor does Ctrl-C, once every target has the version and none has failed.
    const isComplete = order.stop !== undefined &&
      !act.output.some((line) => /\d (?:failed|not started)/.test(line));
    if (exitCode === 1 && version.text !== this.#common?.text && !isRepair && !isComplete) {
      this.markedBad.add(version.text, scopeOf(act, order));
    }
  }

  #addRollback(act: Act, order: Order): void {
    const [scope, lastChange] = [scopeOf(act, order), this.lastChange(act.selected)?.version];
    if (act.runs.length > 0) this.canaries = [];
    this.maySecretsDiffer ||= hasSelection(order);
    if (order.payload === undefined) {
      const isAway = ({ text }: Version) =>
        [...act.before.values()].some((host) => !host.isUp && host.version?.text === text);
      // If the rollback finished and left a live host on that version, it was about another one.
      const isKept = ({ text }: Version) =>
        act.exitCode !== 1 &&
        liveHosts(act.after).some(([host, { version }]) =>
          act.selected.includes(host) && version?.text === text
        );
      // A rollback that names a version clears its mark, even if one host then has to go back further.
      const wasNamed = ({ text }: Version) => {
        const last = this.acts.findLast(({ runs }) => runs.some(({ version }) => version.text === text))!;
        return last.step.kind === "rollback" && last.step.payload !== undefined;
      };
      const left = leftBy(act).filter((version) => !(isKept(version) && wasNamed(version)));
      if (lastChange !== undefined && isAway(lastChange) && !isKept(lastChange)) left.push(lastChange);
      this.#takeBack(left, scope);
      this.#setUndone(act.selected, true);
      return;
    }
    const [payload] = order.payload.split("@");
    const named = act.runs.find(({ version }) => version.payload === payload)?.version ??
      this.#present(act, payload!);
    if (named === undefined) return;
    this.#turns.push({ scope, changed: "version" });
    if (named.payload === act.named) this.#meantFor.add(named.text, scope);
    const since = this.acts.slice(this.rankOf(named)).flatMap((each) => isOrder(each.step) ? each.runs : []);
    for (const { version } of since) this.leftBehind.add(version.text, scope);
    this.#takeBack(this.versions.filter((each) => this.rankOf(each) > this.rankOf(named)), scope);
    this.#clear(named, act);
    // A rollback that names the last rollout makes that change anew.
    const last = this.acts.findLast((each) => each.step.kind === "rollout" && !isRefused(each))
      ?.step as Order;
    const isLast = named.text === lastChange?.text && named.payload === last.payload && act.runs.length > 0;
    for (const host of act.selected) this.#setUndone([host], !isLast);
  }

  #lastTurn(selected: readonly string[]): Turn | undefined {
    return this.#turns.findLast(({ scope }) => scope.some((host) => host === ALL || selected.includes(host)));
  }

  /** True if `version` was rolled out, for the first time or again, after the first rollout of `other`. */
  #wasRolledOutAfter(version: Version, other: Version): boolean {
    return this.acts.slice(this.rankOf(other) + 1).some((act) =>
      partsOf(act).forward[0]?.version.text === version.text
    );
  }

  #setUndone(selected: readonly string[], isUndone: boolean): void {
    const change = this.lastChange(selected);
    if (change !== undefined) Object.assign(change, { isUndone, wasUndone: isUndone || change.wasUndone });
  }

  /** True if the host's last run was part of a rollback since this version. It would then not catch up by itself. */
  #wasSentBack(host: string, version: Version): boolean {
    const last = this.acts.slice(this.rankOf(version), -1).findLast(({ runs }) =>
      runs.some((run) => run.host === host)
    );
    return last !== undefined && partsOf(last).back.some((run) => run.host === host);
  }

  /** The version with this payload that the selected hosts have. */
  #present({ after, selected }: Act, payload: string): Version | undefined {
    return selected.map((host) => after.get(host)!.version).find((version) => version?.payload === payload);
  }

  #takeBack(versions: readonly Version[], hosts: readonly string[]): void {
    for (const { text } of versions) {
      for (const sets of [this.markedBad, this.takenBack]) sets.add(text, hosts);
    }
  }

  /** Trying a version again on some hosts does not overrule its rollback on the others, nor disprove its failure there. */
  #clear(version: Version, { before, selected }: Act): void {
    const { text } = version;
    const others = [...before.keys()].filter((host) => !selected.includes(host));
    const failures = this.acts.flatMap(({ runs }) => runs).filter((run) =>
      run.version.text === text && !run.hasSucceeded
    );
    const failed = others.filter((host) =>
      this.markedBad.has(text, host) && failures.some((run) => run.host === host)
    );
    const takenBack = others.filter((host) => this.takenBack.has(text, host));
    for (const sets of [this.markedBad, this.takenBack, this.leftBehind]) sets.delete(text);
    this.leftBehind.add(text, failed);
    this.#takeBack([version], takenBack);
  }
}

export function hasSelection({ nodes, tag }: Order): boolean {
  return nodes.length > 0 || tag !== undefined;
}

function replacesNoVersion({ before }: Act, { host, version }: Run): boolean {
  return (before.get(host)!.version ?? version).text === version.text;
}

function scopeOf({ selected }: Act, order: Order): readonly string[] {
  return hasSelection(order) ? selected : [ALL];
}

export function isWrongFor(text: string, host: string, past: Past): boolean {
  return past.wasLeftOut(text, host) ||
    [past.markedBad, past.leftBehind, past.takenOff].some((sets) => sets.has(text, host));
}
