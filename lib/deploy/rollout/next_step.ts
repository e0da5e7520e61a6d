/**
 * Decides what a roll-out does next. It takes a host out only while its services can spare it, and while the finished
 * hosts are still well. See deploy.md.
 */
import type { SkippedHost } from "./progress.ts";

export type HostPhase = "pending" | "working" | "observed" | "ok" | "failed" | "unknown" | "skipped";

export interface TargetState {
  readonly name: string;
  /** A finished host that fails later becomes `failed`. */
  readonly phase: HostPhase;
  /** True if it began before any host had passed its observation. */
  readonly isFirst: boolean;
  /** True for the leader, if it restarts. */
  readonly isLast: boolean;
  readonly isFailing: boolean;
  readonly skip: SkippedHost["reason"] | undefined;
  /** The services that it serves, and would stop serving. */
  readonly loses: readonly string[];
}

export interface ServiceState {
  /** The hosts that serve it, without those that are at work. */
  readonly serving: ReadonlySet<string>;
  /** So many must keep serving. */
  readonly needed: number;
}

export interface FleetState {
  /** In the planned order. */
  readonly targets: readonly TargetState[];
  readonly services: ReadonlyMap<string, ServiceState>;
  readonly batch: number;
  readonly maxFailures: number;
  readonly retains: boolean;
  readonly isStopped: boolean;
  /** True if the wait for a spare host has lasted too long. */
  readonly isOutOfTime: boolean;
}

/** Why a host cannot go. */
export interface Shortage {
  readonly host: string;
  readonly service: string;
  readonly needed: number;
}

export type Step =
  | { readonly action: "start"; readonly hosts: readonly string[] }
  | { readonly action: "skip"; readonly hosts: readonly SkippedHost[] }
  /** Without a shortage, for hosts that are at work. `isEnding` if no further host will start. */
  | { readonly action: "wait"; readonly shortage?: Shortage; readonly isEnding?: boolean }
  | { readonly action: "stop"; readonly shortage?: Shortage }
  | { readonly action: "retain" };

export function nextStep(fleet: FleetState): Step {
  const { targets, batch } = fleet;
  const inPhase = (...phases: HostPhase[]) => targets.filter(({ phase }) => phases.includes(phase));
  const failures = inPhase("failed", "unknown").length;
  const isBusy = inPhase("working", "observed").length > 0;
  // A host with an unknown result may still be at work, so it keeps its place in the batch.
  if (fleet.isStopped || failures > fleet.maxFailures || inPhase("unknown").length >= batch) {
    return isBusy ? { action: "wait", isEnding: true } : { action: "stop" };
  }
  const pending = inPhase("pending");
  const skipped = pending.flatMap(({ name, skip }) =>
    skip === undefined ? [] : { member: name, reason: skip }
  );
  if (skipped.length > 0) return { action: "skip", hosts: skipped };
  const candidates = pending.filter(({ isLast }) => !isLast || pending.length === 1 && !isBusy);
  const room = batch - inPhase("working", "unknown").length;
  const onTrial = inPhase("observed").filter(({ isFirst }) => isFirst).length;
  const { hosts, shortage } = choose(candidates, fleet.services, room, room - onTrial);
  if (hosts.length > 0) return { action: "start", hosts };
  if (isBusy) return { action: "wait" };
  if (shortage !== undefined) return { action: fleet.isOutOfTime ? "stop" : "wait", shortage };
  const hasPayload = targets.some(({ phase, skip }) => phase === "ok" || skip === "current");
  return { action: fleet.retains && failures === 0 && hasPayload ? "retain" : "stop" };
}

/** A failing host goes first, and needs nothing but room in the batch: it is a repair. */
function choose(
  candidates: readonly TargetState[],
  services: FleetState["services"],
  room: number,
  healthyRoom: number,
): { hosts: string[]; shortage: Shortage | undefined } {
  const hosts: string[] = [];
  const taken = new Map<string, number>();
  let shortage: Shortage | undefined;
  for (
    const { name, loses, isFailing } of candidates.toSorted((a, b) =>
      Number(b.isFailing) - Number(a.isFailing)
    )
  ) {
    if (hosts.length >= (isFailing ? room : healthyRoom)) break;
    const takenWith = (service: string) =>
      (taken.get(service) ?? 0) + Number(services.get(service)!.serving.has(name));
    const service = isFailing ? undefined : loses.find((each) => {
      const { serving, needed } = services.get(each)!;
      return serving.size - takenWith(each) < needed;
    });
    if (service !== undefined) {
      shortage ??= { host: name, service, needed: services.get(service)!.needed };
      continue;
    }
    hosts.push(name);
    for (const each of loses) taken.set(each, takenWith(each));
  }
  return { hosts, shortage };
}

export type Outlook = Pick<FleetState, "targets" | "services" | "batch">;

/** For each host outside the selection, the services that the roll-out relies on there. */
export type Reserves = ReadonlyMap<string, readonly string[]>;

/** The services that nothing guards, and that one batch can leave without a host. */
export function unguarded(fleet: Outlook): string[] {
  return drainedAtOnce(fleet).filter(({ needed, others }) => needed === 0 && others.length === 0).map((
    { service },
  ) => service);
}

/** Roll-outs for different hosts must not drain a service together. All choose the same host, so that few have to wait. */
export function reservesOf(fleet: Outlook): Reserves {
  const reserves = new Map<string, string[]>();
  for (const { service, others } of drainedAtOnce(fleet)) {
    const host = others.toSorted().at(-1);
    if (host !== undefined) reserves.set(host, [...reserves.get(host) ?? [], service]);
  }
  return reserves;
}

/** The services of which all healthy targets fit into one batch, with their other healthy hosts. */
function drainedAtOnce(
  { targets, services, batch }: Outlook,
): { service: string; needed: number; others: string[] }[] {
  return [...services].flatMap(([service, { serving, needed }]) => {
    const going = targets.filter(({ name, skip, loses }) =>
      !skip && serving.has(name) && loses.includes(service)
    );
    const others = [...serving.difference(new Set(going.map(({ name }) => name)))];
    return going.length > 0 && going.length <= batch ? { service, needed, others } : [];
  });
}
