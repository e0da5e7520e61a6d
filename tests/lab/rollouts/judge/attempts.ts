/** What has really happened to each version of `deploy` on each host. */
import type { Command } from "../world/command.ts";
import type { Host, Run } from "../world/host.ts";
import type { World } from "../world/world.ts";
import { all, type Certainty, MAYBE, NO, YES, yesOrMaybe } from "./certainty.ts";
import { CONFUSION_MS, isCalm, selects } from "./facts.ts";

/** A host knows the result of a run this long after its services have started. */
const RESULT_MS = 4_000;
/** The slowest start that passes each timeout of the checks. */
const START_MS_MAX = 3_000;
/** The longest `-observe` of a random roll-out. */
const OBSERVE_MS_MAX = 20_000;
/** All members know an agent this long after its start. */
export const JOIN_MS = 8_000;

/** A run of a version on a host, or a skip that can count as one. */
export interface Attempt {
  readonly host: Host;
  readonly version: string;
  readonly atMs: number;
  /** From then on, the host knows its result. */
  readonly settledMs: number;
  /** Undefined for a skip. */
  readonly run?: Run;
  /** The roll-out or rollback that has led it. A catch-up and an event have none. */
  readonly command: Command | undefined;
  readonly isSuccess: Certainty;
  /** {@linkcode Ledger} sets it while it replays the rollbacks. */
  isTakenBack: Certainty;
}

/** The oldest first. */
export function attemptsOf(world: World): Attempt[] {
  const commands = world.rollouts.filter(({ name }) => name === "deploy");
  return world.hosts.flatMap((host) => {
    const runs = host.runs.filter(({ name }) => name === "deploy")
      .map((run) => attemptOf(world, run, commands.find((each) => each.hasFollowed(run))));
    const current = commands.flatMap((command) => skipAsCurrent(world, command, runs) ?? []);
    // The rules leave open whether a host has a version for which `only_if` needs no run.
    const unneeded = host.skips.map(({ payload, atMs }) => skipOf(host, payload, atMs, undefined, MAYBE));
    return [...runs, ...current, ...unneeded];
  }).sort((a, b) => a.atMs - b.atMs);
}

/** Whether the host still has a true record of the attempt at this time. */
export function isRemembered({ host, atMs, settledMs }: Attempt, ms: number): Certainty {
  if (host.buildsMs.some((builtMs) => atMs < builtMs && builtMs <= ms)) return NO;
  if (host.up.always(atMs, ms)) return YES;
  if (host.spec.isForgetful) return NO;
  return yesOrMaybe(!host.diskFaults.ever(atMs, ms) && !host.troubled.ever(atMs, settledMs));
}

/** True if the host and the leader of the command have surely heard each other all the time. */
export function takesPart(world: World, host: Host, command: Command): boolean {
  const { startMs, endMs } = command;
  const isSettled = ({ up, troubled, runs }: Host) => {
    // A handler can restart the agent.
    const untilMs = runs.find((run) => command.hasFollowed(run))?.startMs ?? endMs;
    // A start ends a fault sooner than the end of a pause does.
    const healedMs = troubled.lastEnd(startMs - CONFUSION_MS, startMs);
    return up.always(startMs - JOIN_MS, Math.min(untilMs, world.nowMs)) &&
      !troubled.ever(startMs - JOIN_MS, endMs) &&
      (healedMs === undefined || up.changesMs.includes(healedMs));
  };
  return isCalm(world, [], startMs, endMs) && isSettled(host) && isSettled(command.host);
}

function attemptOf(world: World, run: Run, command: Command | undefined): Attempt {
  const { host, payload, startMs, backMs, release } = run;
  const okMs = command?.results.find(({ member, status }) => member === host.name && status === "ok")?.atMs;
  const settledMs = okMs ?? backMs + release.startMs + RESULT_MS;
  const isSuccess = successOf(world, run, command, settledMs);
  return { host, version: payload, atMs: startMs, settledMs, run, command, isSuccess, isTakenBack: NO };
}

/** A run is a success if its handler is, and its services then answer for as long as its roll-out lasts. */
function successOf(world: World, run: Run, command: Command | undefined, settledMs: number): Certainty {
  const { host, services, startMs, backMs, release } = run;
  if (run.outcome !== "ok") return NO;
  const answering = services.map((service) => host.application.answering.get(service)!);
  const failure = command?.results.find(({ member, status }) => member === host.name && status === "FAILED");
  if (failure !== undefined) {
    const isDown = answering.some((spans) => !spans.at(failure.atMs));
    return isDown && takesPart(world, host, command!) ? NO : MAYBE;
  }
  const next = host.runs.find(({ number }) => number > run.number);
  // A host goes on with an observation whose command has ended, also one that no command has shown.
  const isOk = command?.results.some(({ member, status }) => member === host.name && status === "ok");
  const observedMs = settledMs + (isOk ? 0 : command?.durationMs("observe", "10s") ?? OBSERVE_MS_MAX);
  const untilMs = Math.min(Math.max(observedMs, command?.endMs ?? 0), world.nowMs);
  const hasAnswered = answering.every((spans) =>
    spans.always(backMs + release.startMs + 1, Math.min(untilMs, next?.startMs ?? Infinity))
  );
  // The spans do not show the crash of one of two copies.
  const isVisible = command !== undefined || host.spec.copies.length === host.application.answering.size;
  const isUndisturbed = (next?.startMs ?? Infinity) >= settledMs &&
    !host.troubled.ever(startMs, Math.max(settledMs, command?.endMs ?? 0));
  return yesOrMaybe(hasAnswered && isVisible && isUndisturbed && release.startMs <= START_MS_MAX);
}

/** @param runs those of one host. */
function skipAsCurrent(world: World, command: Command, runs: readonly Attempt[]): Attempt | undefined {
  const { payload, startMs, endMs } = command;
  const last = runs.findLast(({ version, atMs }) => version === payload && atMs < endMs);
  if (last === undefined || !command.has("skip-current") || command.isRefused) return undefined;
  const { host } = last;
  const later = runs.filter(({ atMs }) => atMs > last.atMs);
  const hasMovedOn = later.some(({ isSuccess, settledMs }) => isSuccess === YES && settledMs < startMs);
  if (last.command === command || hasMovedOn) return undefined;
  const isSure = command.hasSucceeded && takesPart(world, host, command) &&
    later.every(({ atMs }) => atMs > endMs);
  const isSuccess = all([
    last.isSuccess,
    isRemembered(last, startMs),
    selects(command, host),
    yesOrMaybe(isSure),
  ]);
  return isSuccess === NO
    ? undefined
    : skipOf(host, payload, Math.max(startMs, last.atMs) + 1, command, isSuccess);
}

function skipOf(
  host: Host,
  version: string,
  atMs: number,
  command: Command | undefined,
  isSuccess: Certainty,
): Attempt {
  return { host, version, atMs, settledMs: atMs, command, isSuccess, isTakenBack: NO };
}
