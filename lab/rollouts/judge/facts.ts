/** Joins the runs of the hosts with the commands that have started them. All rules read these facts. */
import { parseGoDuration } from "../../../lib/base/go_duration.ts";
import type { Command } from "../world/command.ts";
import type { Host, Run } from "../world/host.ts";
import { drains, type HandlerSpec, servicesOf } from "../world/host_spec.ts";
import type { World } from "../world/world.ts";

/** A leader learns of a change by gossip, and a command prints it a little later. */
export const GOSSIP_MS = 2_000;
/** After a fault of an agent or of the network, members can be wrong about each other for this long. */
export const CONFUSION_MS = 40_000;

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
    return command === undefined ? [] : ledRunOf(run, command);
  });
  return ledRuns.sort((a, b) => a.goMs - b.goMs);
}

function ledRunOf(run: Run, command: Command): LedRun {
  const { host, handler, services, startMs } = run;
  const drainMs = parseGoDuration(handler.drain ?? "0s");
  // The host can have left DNS for its previous run.
  const previousMs = host.runs.findLast(({ number }) => number < run.number)?.startMs ?? 0;
  const earliestMs = Math.max(command.startMs, previousMs, startMs - drainMs - GOSSIP_MS);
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

/** The handler that does the work for this name; undefined if the host is no target. */
export function handlerOf({ spec }: Host, name: string): HandlerSpec | undefined {
  return spec.handlers.find(({ command, events }) =>
    command.startsWith(name) && events.includes(`user:${name}`)
  );
}

/** The hosts that a command has surely selected. The tag of a check does not select in all states, so it selects none here. */
export function targetsOf(world: World, command: Command): Host[] {
  const nodes = command.values("node");
  const hasTags = ({ spec: { tags = {} } }: Host) =>
    command.values("tag").every((filter) =>
      Object.entries(tags).some(([key, value]) => filter === `${key}=${value}`)
    );
  return world.hosts.filter((host) =>
    handlerOf(host, command.name) && (nodes.length === 0 || nodes.includes(host.name)) && hasTags(host)
  );
}

/** The commands that have sent this payload, or may have. Without one, all that have sent a version. */
export function sendersOf({ rollouts, commands }: World, payload?: string): Command[] {
  const isHashed = payload !== undefined && !/^\w{1,64}$/.test(payload);
  const mayHaveSent = ({ isRollback, payload: own, exitCode, host, startMs, endMs }: Command) =>
    own === payload || isRollback && isHashed ||
    isRollback && own === "" && (exitCode === undefined || !host.up.always(startMs, endMs));
  // A leader can roll back after its command has ended.
  const hasUnseenSequel = (command: Command) =>
    command.has("auto-rollback") && command.summary === "" && command.results.length > 0;
  return [...rollouts, ...commands.filter(({ args }) => args[0] === "event")].filter((command) =>
    payload === undefined ? command.name === "deploy" : mayHaveSent(command) || hasUnseenSequel(command)
  );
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
