/** Joins the runs of the hosts with the commands that have started them. All rules read these facts. */
import { parseGoDuration } from "../../../../lib/base/go_duration.ts";
import type { Command } from "../world/command.ts";
import type { Host, Run } from "../world/host.ts";
import { drains, type HandlerSpec, servicesOf } from "../world/host_spec.ts";
import type { World } from "../world/world.ts";
import { all, type Certainty, common, MAYBE, NO, sure, YES } from "./certainty.ts";

/** A leader learns of a change by gossip, and a command prints it a little later. */
export const GOSSIP_MS = 2_000;
/** After a fault of an agent or of the network, members can be wrong about each other for this long. */
export const CONFUSION_MS = 40_000;
/** All members know an agent this long after its start. */
export const JOIN_MS = 8_000;
/** From the end of its drain, a host needs at most this time to start a handler. */
const START_MS = 300;

export interface Breach {
  readonly kind: string;
  readonly atMs: number;
  readonly text: string;
}

/** Counts how often each rule had something to judge, and collects the breaches. */
export class Verdicts {
  readonly breaches: Breach[] = [];
  readonly counts: Record<string, number> = {};

  count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  /** @param text what is wrong if the rule does not hold. */
  expect(kind: string, holds: boolean, atMs: number, text: string): void {
    this.count(`rule ${kind}`);
    if (!holds) this.breaches.push({ kind, atMs, text });
  }

  /** Records an exception that has ended the seed as a breach. */
  noteError(error: unknown, atMs: number): void {
    this.expect("error", false, atMs, error instanceof Error ? `${error.stack}` : `${error}`);
  }
}

/** A run that a command has started. */
export interface LedRun {
  readonly run: Run;
  readonly host: Host;
  readonly command: Command;
  /** When the host left DNS for it. Without a drain, when its handler began. */
  readonly goMs: number;
  /** The services of the run that the host served then. */
  readonly served: readonly string[];
  /** The services that the run interrupts. */
  readonly interrupted: readonly string[];
}

export function ledRunsOf(world: World): LedRun[] {
  const { rollouts } = world;
  const ledRuns = world.runs.flatMap((run) => {
    const command = rollouts.find((each) => each.hasFollowed(run));
    return command === undefined ? [] : ledRunOf(world, run, command, rollouts);
  });
  return ledRuns.sort((a, b) => a.goMs - b.goMs);
}

function ledRunOf(world: World, run: Run, command: Command, rollouts: readonly Command[]): LedRun {
  const { host, handler, services, startMs } = run;
  // The host can have left DNS for its previous run, or for a rollout or catch-up that this has replaced in its drain.
  const previousMs = host.runs.findLast(({ number }) => number < run.number)?.startMs ?? 0;
  const replaced = rollouts.flatMap(({ results }) => results).findLast(({ member, text, atMs }) =>
    member === host.name && text.includes("has replaced it") && atMs <= startMs
  );
  const earliestMs = Math.max(
    command.startMs,
    previousMs,
    replaced?.atMs ?? 0,
    mayCatchUp(world, run) || isDrainingForOther(run, rollouts) ? drainStartMs(run) - START_MS : 0,
    drainStartMs(run) - GOSSIP_MS,
  );
  const leftMs = (service: string) =>
    drains(handler) ? host.listed.get(service)!.lastEnd(earliestMs, startMs) : startMs;
  const served = services.filter((service) => {
    const ms = leftMs(service);
    return ms !== undefined && serves(host, service, ms - GOSSIP_MS, ms - 1) &&
      host.application.answering.get(service)!.at(ms) &&
      !isDrained(host, service, ms, startMs);
  });
  const goMs = served.length > 0 ? Math.max(...served.map((service) => leftMs(service)!)) : startMs;
  const interrupts = drains(handler) || parseInt(command.values("min-healthy")[0] ?? "0") > 0;
  return { run, host, command, goMs, served, interrupted: interrupts ? services : [] };
}

/** The latest time at which the run's drain can have begun. */
function drainStartMs({ handler, startMs }: Run): number {
  return startMs - parseGoDuration(handler.drain ?? "0s");
}

/** True if the host may lack a retained value before this run. A catch-up can then have begun to drain it. */
function mayCatchUp(world: World, { host, handler, name, number, startMs, image }: Run): boolean {
  const previous = host.runs.findLast((run) =>
    run.number < number && run.name === name && run.image === image
  );
  const isRetry = Boolean(handler.retries) && previous !== undefined;
  const mayRetain = (command: Command) =>
    command.name === name && command.endMs <= startMs &&
    (command.mayRetain || command.isRollback) && !(previous && command.hasFollowed(previous)) &&
    (isRetry || command.endMs > (previous?.startMs ?? 0));
  return handler.retained === true && [...world.commands, ...world.rollouts].some(mayRetain);
}

/**
 * True if another event began to drain the host shortly before this run did, and had no turn to wait for: it is a
 * catch-up, or its rollout was stopped in between.
 */
function isDrainingForOther(run: Run, rollouts: readonly Command[]): boolean {
  return run.host.runs.some((other) => {
    const leadMs = drainStartMs(run) - drainStartMs(other);
    return other.name !== run.name && other.handler.retained && drains(other.handler) &&
      leadMs > 0 && leadMs <= GOSSIP_MS && !rollouts.some((each) =>
        each.hasFollowed(other) && each.askedToStopMs > drainStartMs(run)
      );
  });
}

/** True if the host was in DNS and has answered, during this whole period. */
export function serves(host: Host, service: string, fromMs: number, untilMs = fromMs): boolean {
  return host.listed.get(service)?.always(fromMs, untilMs) === true &&
    host.application.answering.get(service)!.always(fromMs, untilMs);
}

/** True if an operator had drained the service at some moment of this period. */
export function isDrained(host: Host, service: string, fromMs: number, untilMs: number): boolean {
  return host.drained.get(service)!.ever(fromMs, untilMs);
}

/** True if neither the network nor one of these hosts had a fault in this period, or shortly before it. */
export function isCalm(world: World, hosts: readonly Host[], fromMs: number, untilMs = fromMs): boolean {
  const faults = [world.cut, ...hosts.map(({ troubled }) => troubled)];
  return !faults.some((spans) => spans.ever(fromMs - CONFUSION_MS, untilMs));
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

/** The handler that does the work for this name; undefined if the host is no target. */
export function handlerOf({ spec }: Host, name: string): HandlerSpec | undefined {
  return spec.handlers.find(({ command, events }) =>
    command.startsWith(name) && events.includes(`user:${name}`)
  );
}

/** Whether a command has selected a target. That is open if its tags have changed meanwhile, or for the tag of a check. */
export function selects(command: Command, host: Host): Certainty {
  const nodes = command.values("node");
  if (!handlerOf(host, command.name) || nodes.length > 0 && !nodes.includes(host.name)) return NO;
  return hasTags(command, host);
}

/** Whether a host matches the command's `-tag` filters, even if it is not a target. */
export function hasTags(command: Command, host: Host): Certainty {
  const specs = host.specsIn(command.startMs - CONFUSION_MS / 4, command.endMs);
  return all(
    command.values("tag").map((filter) => {
      const [key, value] = filter.split("=");
      return common(specs.map(({ tags }) => tags?.[key!] === undefined ? MAYBE : sure(tags[key!] === value)));
    }),
  );
}

/** The hosts that a command has surely selected. */
export function targetsOf(world: World, command: Command): Host[] {
  return world.hosts.filter((host) => selects(command, host) === YES);
}

/** True if `only_if` has said in this period that no run is needed. Without a payload, any counts. */
export function hasSkipped({ skips }: Host, fromMs: number, untilMs: number, payload?: string): boolean {
  return skips.some((skip) =>
    fromMs <= skip.atMs && skip.atMs <= untilMs && skip.payload === (payload ?? skip.payload)
  );
}

/** The commands that have sent this payload, or may have. Without one, all that have sent a version. */
export function sendersOf(world: World, payload?: string): Command[] {
  return [...world.rollouts, ...world.commands.filter(({ isEvent }) => isEvent)].filter((command) =>
    payload === undefined ? command.name === "deploy" : mayHaveSent(world, command, payload)
  );
}

/** A rollback can send a different version to each host, so only its runs and the retained value tell. */
function mayHaveSent(world: World, command: Command, payload: string): boolean {
  if (command.payload === payload || mayHaveUnseenSequel(command)) return true;
  if (!command.isRollback) return false;
  const { exitCode, host, startMs, endMs, results, isRetained, valueAfter = payload } = command;
  const hasRun = (host: Host) => host.runs.some((run) => command.hasFollowed(run));
  const hasUnseenRuns = exitCode === undefined || !host.up.always(startMs, endMs) ||
    results.some(({ member }) => !hasRun(world.host(member)));
  return hasUnseenRuns || isRetained && valueAfter === payload ||
    world.hosts.some(({ runs }) => runs.some((run) => run.payload === payload && command.hasFollowed(run)));
}

/** A leader can roll back after its command has ended. */
export function mayHaveUnseenSequel(command: Command): boolean {
  return command.has("auto-rollback") && command.summary === "" && command.results.length > 0;
}

export function offers(host: Host, service: string): boolean {
  return servicesOf(host.spec).includes(service);
}

/** The number that a flag such as `-batch=50%` stands for. */
export function amountOf(text: string, total: number, round = Math.floor): number {
  return text.endsWith("%") ? round(total * parseInt(text) / 100) : parseInt(text);
}

/** The number of targets by the summary. Without one, the least and the most that are possible. */
export function targetCounts(world: World, command: Command): { least: number; most: number } {
  const counts = command.summary.split(".")[0]!.match(/\d+/g)?.map(Number);
  const told = counts?.reduce((sum, count) => sum + count, 0);
  return { least: told ?? 1, most: told ?? world.hosts.length };
}

/** The largest batch that the command can have had. */
export function batchOf(world: World, command: Command): number {
  return Math.max(1, amountOf(command.values("batch")[0] ?? "1", targetCounts(world, command).most));
}

export function nameOf({ command, host, run }: LedRun): string {
  return `${command.label} on ${host.name} (run #${run.number})`;
}
