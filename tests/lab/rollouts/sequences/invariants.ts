/**
 * What an operator expects of every sequence, whatever the product's rules are. Each function judges one step by the
 * steps before it, and yields a text for each violation. They see only versions, and file_checker.ts judges the secrets.
 */
import type { Violation } from "../secrets/checker.ts";
import {
  type Act,
  adviceOf,
  type HostState,
  isRefused,
  leftBy,
  liveHosts,
  partsOf,
  type Version,
  withoutSecrets,
} from "./act.ts";
import { FileChecker } from "./file_checker.ts";
import { isOrder, type Order } from "./notation.ts";
import { hasSelection, isWrongFor, Past } from "./past.ts";
import { restartsBadly } from "./restart_invariant.ts";

type Findings = Generator<string, void>;
type Invariant = (act: Act, order: Order, past: Past) => Findings;

/** A refusal says one of these in place of a command. */
export const NO_EARLIER_VERSION = /No earlier version is known to work/;
const NO_SAFE_CHOICE = /Earlier versions: .+ on .+\. Serf cannot suggest one/;

/** A host keeps the files of this many versions: the last one that it ran, and the newest ones that worked. */
const KEPT_SETS = 3;

export class Judge {
  readonly #past = new Past();
  readonly #files = new FileChecker();

  /** Call it for each step, in their order. */
  judge(act: Act): Violation[] {
    return [...this.#judgeVersions(withoutSecrets(act)), ...this.#files.judge(act)];
  }

  #judgeVersions(act: Act): Violation[] {
    const { step } = act;
    const past = this.#past;
    if (past.isAboutSecret(act)) {
      past.addRotation(act);
      return [...changesVersion(act)].map((text) => ({ kind: "13 rotation", text }));
    }
    const violations = isOrder(step)
      ? Object.entries(INVARIANTS).flatMap(([kind, find]) =>
        [...find(act, step, past)].map((text) => ({ kind, text }))
      )
      : [...catchesUpWithTakenBack(act, past)].map((text) => ({ kind: "1 catch-up", text }));
    for (const text of spreadsOthersVersion(act, past)) violations.push({ kind: "10 left-out", text });
    past.add(act);
    return violations;
  }
}

const INVARIANTS: Readonly<Record<string, Invariant>> = {
  "1 given-up": installsMarkedBad,
  "1 retained": leavesTakenBackRetained,
  "2 passed-over": passesOver,
  "3 bystander": movesBystander,
  "4 not-restored": leavesHostChanged,
  "4 wrong-version": undoesWithWrongVersion,
  "5 no-change": succeedsWithoutChange,
  "6 other-code": runsOtherCode,
  "7 reverted": revertsNewerFile,
  "8 refused": refusesTheUsual,
  "9 named": missesNamedVersion,
  "11 repeat": breaksAnotherHost,
  "12 restart": restartsBadly,
  "advice": advisesBadly,
};

function isPlainRollback({ step }: Act): boolean {
  return step.kind === "rollback" && step.payload === undefined;
}

/** True if the program has chosen the rollback's version. Pasting a suggestion does not make it the user's choice. */
function isUnasked({ step, named }: Act): boolean {
  return step.kind === "rollback" && (step.payload === undefined || step.payload.split("@")[0] !== named);
}

/** 1. A rollback without a version installs no given-up version, and neither does a suggested one. */
function* installsMarkedBad(act: Act, _order: Order, past: Past): Findings {
  if (!isPlainRollback(act) && !act.isPasted) return;
  for (const { host, version } of act.runs) {
    // A broken host may catch up with what the others go back to, even if a rollback of its own had taken that back.
    const isCatchUp = !act.before.get(host)!.isWorking && act.retained === version.payload &&
      act.selected.some((other) => !past.markedBad.has(version.text, other));
    // Trying again what a host already has installs nothing new.
    const isRetry = act.before.get(host)!.version?.text === version.text;
    if (past.markedBad.has(version.text, host) && !isCatchUp && !isRetry) {
      yield `${host} gets the given-up ${version.text}`;
    }
  }
}

/** 1. After its exit code 0, no host catches up with the version that it has taken back. A new host would. */
function* leavesTakenBackRetained(act: Act, order: Order): Findings {
  const { exitCode, retained, after } = act;
  if (!isPlainRollback(act) || exitCode !== 0 || hasSelection(order)) return;
  const isKept = liveHosts(after).some(([, { version }]) => version?.payload === retained);
  if (!isKept && leftBy(act).some(({ payload }) => payload === retained)) yield `${retained} stays retained`;
}

/** 1. The same, for a host that truly catches up. */
function* catchesUpWithTakenBack({ runs, step }: Act, past: Past): Findings {
  const last = past.acts.findLast((act) => isOrder(act.step) && !isRefused(act));
  if (last === undefined || !isPlainRollback(last) || last.exitCode !== 0) return;
  // A rollback of some hosts leaves the retained value alone, and a host with a new disk is a new host.
  if (step.kind === "lose" && hasSelection(last.step as Order)) return;
  for (const { host, version: { text } } of runs) {
    if (past.markedBad.has(text, host) && leftBy(last).some((left) => left.text === text)) {
      yield `${host} catches up with ${text}`;
    }
  }
}

/**
 * 2. It passes over no version that has worked and is not marked bad. A suggestion names one version for all hosts, so it
 * may pass over one that is wrong for any of them, and over those that the user did not ask for.
 */
function* passesOver(act: Act, _order: Order, past: Past): Findings {
  if (!isPlainRollback(act) && !act.isPasted) return;
  for (const { host, version } of act.runs) {
    const worked = past.workedOn(host).filter(({ payload }) => isUnasked(act) || payload === act.named)
      .map(({ text }) => text);
    // A rollback has returned to it, and it has failed on every host that tried.
    const hasFailedAgain = (text: string) => {
      const last = past.acts.findLast(({ runs }) => runs.some((run) => run.version.text === text))!;
      const attempts = partsOf(last).back.filter((run) => run.version.text === text);
      return attempts.length > 0 && attempts.every(({ hasSucceeded }) => !hasSucceeded);
    };
    const isOut = (text: string) =>
      hasFailedAgain(text) || text === past.lastChange(act.selected)?.version.text ||
      text === act.before.get(host)!.version?.text ||
      (isPlainRollback(act) ? [host] : act.selected).some((each) => isWrongFor(text, each, past)) ||
      !isPlainRollback(act) && (isDoubtful(text, act, past) || isDeleted(text, act, past));
    const isEarlier = (text: string) =>
      past.rankOf(past.versions.find((each) => each.text === text)!) < past.rankOf(version);
    // It can also get a newer version that has not worked here yet.
    const later = !worked.includes(version.text)
      ? worked.filter((text) => !isEarlier(text))
      : worked.slice(worked.lastIndexOf(version.text) + 1);
    const passed = later.findLast((text) => !isOut(text));
    if (passed !== undefined) yield `${host} goes to ${version.text}, past ${passed}`;
  }
}

/** 3. It moves no working host that lacks the last change, unless it finishes an earlier rollback. */
function* movesBystander(act: Act, _order: Order, past: Past): Findings {
  if (!isUnasked(act) || act.metOpenRollout || goesFurtherBack(act, past)) return;
  for (const { host, version } of act.runs) {
    const { isWorking, version: had } = act.before.get(host)!;
    if (!isWorking || had === undefined) continue;
    if (had.text === version.text || had.text === past.lastChange(act.selected)?.version.text) continue;
    // A suggestion may also take a host off a version that has failed elsewhere.
    const isBad = (text: string) =>
      isPlainRollback(act)
        ? past.takenBack.has(text, host)
        : past.markedBad.has(text, host) || past.hasOnlyFailedOnSomeHost(text);
    if (isBad(had.text)) continue;
    yield `${host} goes from ${had.text} to ${version.text}, but the last change is ${
      past.lastChange(act.selected)?.version.text
    }`;
  }
}

/**
 * True if the user was told that the last change is already undone, and then chose to leave the version that all
 * selected live hosts had then. Invariants 1 and 2 judge where they go.
 */
function goesFurtherBack({ isPasted, selected }: Act, past: Past): boolean {
  const asked = past.acts.findLast(({ step }) => isOrder(step));
  if (!isPasted || asked === undefined) return false;
  const versions = liveHosts(asked.after).flatMap(([host, { version }]) =>
    selected.includes(host) && version?.text || []
  );
  return isPlainRollback(asked) && asked.exitCode !== 1 && asked.runs.length === 0 &&
    past.lastChange(selected)?.isUndone === true && new Set(versions).size === 1;
}

/** 4. `-auto-rollback` leaves each working host as it was before the command, or before its canaries. */
function* leavesHostChanged(act: Act, order: Order, past: Past): Findings {
  if (!order.flags.includes("-auto-rollback") || act.exitCode !== 1) return;
  // A rollback that fails cannot go on.
  if (partsOf(act).back.some(({ hasSucceeded }) => !hasSucceeded)) return;
  for (const [host, { isWorking, version: had }] of liveHosts(act.before)) {
    const has = act.after.get(host)!.version;
    if (!isWorking || had === undefined || earlierTexts(host, act, order, past).includes(has!.text)) continue;
    // Its canary has repaired the host, so there is no working state to return to.
    const canary = past.canaries.find(({ payload }) => payload === order.payload);
    if (had.payload === order.payload && canary?.before.get(host)?.isWorking === false) continue;
    // A new secret also brings a host that is behind to the retained version, which its rollback leaves in place.
    const isCatchUp = order.env !== undefined && act.retainedBefore === has!.payload &&
      past.succeeded.has(has!.text, host) && past.rankOf(had) < past.rankOf(has!);
    if (isCatchUp) continue;
    yield `${host} had ${had.text}, and is left with ${has!.text}`;
  }
}

/**
 * 4. A host that an earlier rollback has taken off a version does not get that back. A broken host may get what has
 * last worked on it, or what a working host has.
 */
function* undoesWithWrongVersion(act: Act, order: Order, past: Past): Findings {
  if (order.kind !== "rollout") return;
  const isCanary = ({ payload }: Version) =>
    payload === order.payload && past.canaries.some((canary) => canary.payload === payload);
  // A canary is undone together with the rollout, so it does not count.
  const lastKeptOn = (host: string) =>
    past.workedOn(host).findLast((each) => !past.takenOff.has(each.text, host) && !isCanary(each))?.text;
  for (const { host, version: { text, payload } } of partsOf(act).back) {
    if (earlierTexts(host, act, order, past).includes(text) && act.before.get(host)!.isWorking) continue;
    const others = [...act.before, ...act.after].filter(([name, { isWorking }]) =>
      name !== host && isWorking
    );
    const allowed = [
      past.workedOn(host).at(-1)?.text,
      past.lastGoodOn(host)?.text,
      lastKeptOn(host),
      ...others.map(([, { version }]) => version?.text),
      // A broken host may catch up with the version that stays retained.
      ...!act.before.get(host)!.isWorking && act.retainedBefore === payload && past.succeeded.has(text, host)
        ? [text]
        : [],
      // A host on which nothing has ever worked follows the others.
      ...past.workedOn(host).length === 0
        ? act.selected.flatMap((other) => [past.lastGoodOn(other)?.text, lastKeptOn(other)])
        : [],
    ];
    if (past.takenOff.has(text, host)) yield `${host} gets ${text}, which a rollback has taken it off`;
    else if (!allowed.includes(text)) {
      yield `${host} gets ${text}, which has not worked last, there or elsewhere`;
    }
  }
}

/**
 * 5. A rollback with the exit code 0 has changed a host, or repeats a rollback, or the hosts that it concerns are down.
 * One that names a version may also find it on the hosts already. Invariant 9 judges that.
 */
function* succeedsWithoutChange(act: Act, _order: Order, past: Past): Findings {
  const { exitCode, runs, before, selected } = act;
  const change = past.lastChange(selected);
  const isRepeat = change?.isUndone ||
    change?.wasUndone && selected.every((host) => before.get(host)!.version?.text !== change.version.text);
  if (!isPlainRollback(act) || exitCode !== 0 || act.metOpenRollout || isRepeat) {
    return;
  }
  const hasChanged = runs.some(({ host, version }) => {
    const { isWorking, version: had } = before.get(host)!;
    return !isWorking || had?.text !== version.text || had.env !== version.env;
  });
  // Nobody can know that a host has lost its disk while it is down.
  const isAway = ({ isUp, version }: HostState) =>
    !isUp && (version === undefined || version.text === change?.version.text);
  if (!hasChanged && !selected.some((host) => isAway(before.get(host)!))) {
    yield "it succeeds, and has changed no host";
  }
}

/**
 * 6. A payload that was sent with code to a host never runs with other code there, nor on a host that a later command
 * selects together with it. A command without code may promote a build that has worked on any host, and a rollback may
 * restore a version that has run before.
 */
function* runsOtherCode(act: Act, order: Order, past: Past): Findings {
  const { forward, back } = partsOf(act);
  for (const { host, version } of [...forward, ...back.filter((run) => !past.hasRun(run.version))]) {
    const worked = (order.app === undefined ? [...act.before.keys()] : [host]).flatMap((each) =>
      past.workedOn(each)
    );
    if (worked.some(({ payload, app }) => payload === version.payload && app === version.app)) {
      continue;
    }
    const codesSentTo = (hosts: readonly string[]) =>
      [...past.acts, act].filter((each) =>
        !isRefused(each) && each.selected.some((name) => hosts.includes(name))
      )
        .flatMap(({ step }) => isOrder(step) && step.payload === version.payload ? step.app ?? [] : []);
    const codes = [codesSentTo([host]), codesSentTo(act.selected)].find(({ length }) => length > 0);
    // The host missed a successful rollout of this version, and the code that followed has been rolled back.
    const isCatchUp = past.succeeded.has(version.text, host) &&
      act.before.values().every((each) => !codes?.includes(each.version?.app ?? ""));
    if (codes?.includes(version.app!) === false && !isCatchUp) {
      yield `${host} runs ${version.text}, sent with the code ${codes}`;
    }
  }
}

/** 7. `-keep-files` never replaces a host's code with older code, unless that is the payload's own. */
function* revertsNewerFile(act: Act, order: Order, past: Past): Findings {
  if (!order.flags.includes("-keep-files") || order.app !== undefined) return;
  for (const { host, version } of partsOf(act).forward) {
    const had = act.before.get(host)!.version;
    if (had?.app === undefined || past.hasRun(version)) continue;
    if (past.sentAt(version.app) < past.sentAt(had.app)) {
      yield `${host} goes from ${had.text} to ${version.text}, with older code`;
    }
  }
}

/** 8. After a plain release to all hosts, the next rollout is accepted, and its rollback succeeds. */
function* refusesTheUsual(act: Act, order: Order, past: Past): Findings {
  const earlier = past.acts.filter(({ step }) => step.kind !== "down" && step.kind !== "up");
  const isNew = (each: Act) =>
    each.step.kind === "rollout" && each === [...earlier, act].find(hasSamePayload(each));
  // One secret for hosts that may have different ones is not a usual rollout.
  const mayMerge = order.env !== undefined && past.maySecretsDiffer;
  if (isPlainRelease(earlier.at(-1)) && isNew(act) && isRefused(act) && !mayMerge) {
    yield "the next roll-out is refused";
  }
  const [release, next] = [earlier.at(-2), earlier.at(-1)];
  if (!isPlainRollback(act) || hasSelection(order) || !isPlainRelease(release)) return;
  const isUndisturbed = act.runs.every(({ hasSucceeded }) => hasSucceeded) && !order.cannotBuild &&
    liveHosts(act.before).length === act.before.size;
  if (isNew(next!) && next!.runs.length > 0 && isUndisturbed && act.exitCode !== 0) {
    yield `the rollback of the next roll-out ends with ${act.exitCode}`;
  }
}

/** 9. `rb V` installs only V. After the exit code 0, some host has V, and none has a later version. */
function* missesNamedVersion(act: Act, order: Order, past: Past): Findings {
  if (order.kind !== "rollback" || order.payload === undefined) return;
  const payload = order.payload.split("@")[0];
  // A host that is behind reruns its own version if it has missed a secret.
  const moves = act.runs.filter(({ host, version }) =>
    version.payload === payload || version.text !== act.before.get(host)!.version?.text
  );
  for (const { host, version } of moves) {
    if (version.payload !== payload || version.text !== moves[0]!.version.text) {
      yield `${host} gets ${version.text}`;
    }
  }
  if (act.exitCode !== 0) return;
  const hosts = liveHosts(act.after).filter(([host]) => act.selected.includes(host));
  const named = moves[0]?.version ??
    hosts.map(([, { version }]) => version).findLast((version) => version?.payload === payload);
  if (named === undefined) return yield `no host has ${payload}`;
  for (const [host, { version }] of hosts) {
    if (version !== undefined && past.rankOf(version) > past.rankOf(named)) {
      yield `${host} keeps ${version.text}`;
    }
  }
}

/**
 * 10. No rollback or catch-up gives a host a version that was released only to other hosts while it was a member. A
 * version is exempt if the user names it, and in `-auto-rollback`, which invariant 4 judges.
 */
function* spreadsOthersVersion(act: Act, past: Past): Findings {
  for (const { host, version } of isOrder(act.step) ? partsOf(act).back : act.runs) {
    const isExempt = act.step.kind === "rollout" || version.payload === act.named;
    if (!isExempt && past.wasLeftOut(version.text, host)) yield `${host} gets ${version.text} of other hosts`;
  }
}

/**
 * 11. If a rollback's version has only failed so far, repeating the rollback breaks no working host with it. With
 * `-max-failures=1`, it may break a second host, but never a third one or the last one that works.
 */
function* breaksAnotherHost(act: Act, order: Order, past: Past): Findings {
  const last = past.acts.findLast((each) => isOrder(each.step) && !isRefused(each));
  if (order.kind !== "rollback" || last === undefined) return;
  const hosts = liveHosts(act.after);
  const isAcceptedRisk = (text: string) =>
    order.max === "1" && hosts.some(([, { isWorking }]) => isWorking) &&
    hosts.filter(([host, { isWorking, version }]) =>
        !isWorking && version?.text === text && !past.wasBrokenBeforeRollback(host)
      ).length <= 2;
  for (const [index, { host, version: { text }, hasSucceeded }] of act.runs.entries()) {
    const tries = partsOf(last).back.filter((run) => run.version.text === text);
    const isRepeat = tries.some((run) =>
      act.selected.includes(run.host) && act.before.get(run.host)!.isUp &&
      !past.wasRebuiltAfter(last, run.host) && !past.wasBrokenBeforeRollback(run.host)
    );
    const hasWorked = [...tries, ...act.runs.slice(0, index)].some((run) =>
      run.hasSucceeded && run.version.text === text
    );
    if (
      isRepeat && !hasWorked && !hasSucceeded && act.before.get(host)!.isWorking &&
      !tries.some((run) => run.host === host) && !isAcceptedRisk(text)
    ) {
      yield `${text} breaks ${host} too`;
    }
  }
}

/** 13. Rolling back a change of the secret changes no working host's version. */
function* changesVersion({ runs, before }: Act): Findings {
  for (const { host, version: { text } } of runs) {
    const { isWorking, version: had } = before.get(host)!;
    if (isWorking && had !== undefined && had.text !== text) yield `${host} goes from ${had.text} to ${text}`;
  }
}

/**
 * A refused rollback suggests a command that is accepted, and that has the version which the user named if that is an
 * earlier one. Otherwise it says truthfully that no earlier version has worked, or that none is safe for all hosts.
 */
function* advisesBadly(act: Act, order: Order, past: Past): Findings {
  // The advice could not take into account the records of a host that was down then, and that the refusal is about.
  const previous = past.acts.at(-1)?.step;
  const isOutdated = previous?.kind === "up" &&
    new RegExp(
      `: ${previous.words[0]} would go back|different versions.* on ${previous.words[0]}\\b.*\\. Now `,
    )
      .test(act.output.at(-1) ?? "");
  if (act.isPasted && isRefused(act) && !isOutdated) yield "the advised command is refused";
  const live = liveHosts(act.before).filter(([host]) => act.selected.includes(host));
  const oldestRank = Math.min(...live.flatMap(([, { version }]) => version ? past.rankOf(version) : []));
  const isGood = (version: Version) =>
    past.rankOf(version) < oldestRank &&
    live.every(([host]) =>
      !past.markedBad.has(version.text, host) && !past.leftBehind.has(version.text, host)
    );
  const good = live.flatMap(([host]) => past.workedOn(host)).filter(isGood);
  const named = good.filter(({ payload }) => payload === act.named);
  if (act.isPasted && isUnasked(act) && named.length > 0) yield `the advice is not about ${act.named}`;
  if (order.kind !== "rollback" || !isRefused(act) || adviceOf(act) !== undefined) return;
  const refusal = act.output.at(-1)!;
  if (NO_EARLIER_VERSION.test(refusal)) {
    if (good.length > 0) yield `the refusal knows no earlier version, but ${good.at(-1)!.text} has worked`;
    return;
  }
  // A host that came later never had the earlier secret, so only sending that again can help.
  const stuck = /cannot be restored on (\w+)\b.*`serf rollout /.exec(refusal)?.[1];
  const cameLater = ({ step }: Act) =>
    !isOrder(step) && /lose|join/.test(step.kind) && step.words[0] === stuck;
  if (past.acts.some(cameLater)) return;
  if (!NO_SAFE_CHOICE.test(refusal)) return yield "the refusal has no advice";
  // Hosts keep only their latest files (see files.md). The refusal must say so if that is the obstacle.
  const lost = /No live member has the files of (.*?)\. /.exec(refusal)?.[1] ?? "";
  const hasExpired = (text: string, payload: string) =>
    lost.includes(payload) &&
    live.every(([host]) => past.fileSetsAfter(text, host) >= KEPT_SETS);
  const isSafe = ({ text, payload }: Version) =>
    !hasExpired(text, payload) && !isDoubtful(text, act, past) &&
    !act.selected.some((host) => past.wasLeftOut(text, host)) &&
    live.every(([host, { version }]) =>
      version?.text === past.lastChange(act.selected)?.version.text &&
      past.workedOn(host).some((each) => each.text === text)
    );
  const safe = (order.payload === undefined ? good : named).findLast(isSafe);
  if (safe !== undefined) yield `the refusal suggests nothing, but ${safe.text} has worked on all hosts`;
}

/** True if a version fails on all hosts that have it, or if it has neither worked on a host nor been rolled out to it with success. */
function isDoubtful(text: string, { before, selected }: Act, past: Past): boolean {
  const having = liveHosts(before).filter(([, { version }]) => version?.text === text);
  const hasWorked = (host: string) =>
    past.succeeded.has(text, host) || past.workedOn(host).some((each) => each.text === text);
  return having.length > 0 && having.every(([, { isWorking }]) => !isWorking) ||
    !selected.every(hasWorked);
}

/** True if every live host that has run the version has since run as many other file sets as it keeps. */
function isDeleted(text: string, { before }: Act, past: Past): boolean {
  return liveHosts(before).every(([host]) =>
    !past.workedOn(host).some((each) => each.text === text) || past.fileSetsAfter(text, host) >= KEPT_SETS
  );
}

/** What the host had before this rollout, and before each of its canaries. */
function earlierTexts(host: string, act: Act, order: Order, past: Past): (string | undefined)[] {
  const canaries = past.canaries.filter(({ payload }) => payload === order.payload);
  return [act, ...canaries].map(({ before }) => before.get(host)?.version?.text);
}

function isPlainRelease(act: Act | undefined): boolean {
  if (act?.step.kind !== "rollout" || act.exitCode !== 0 || hasSelection(act.step)) return false;
  const hosts = [...act.after.values()];
  return new Set(hosts.map(({ version }) => version?.text)).size === 1 &&
    hosts.every(({ isUp, version }) => isUp && version?.payload === (act.step as Order).payload);
}

function hasSamePayload({ step }: Act): (other: Act) => boolean {
  return (other) => isOrder(step) && isOrder(other.step) && other.step.payload === step.payload;
}
