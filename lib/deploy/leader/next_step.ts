/**
 * Chooses a rollout's next step, based only on what the coordinating agent has observed. This module enforces the four
 * safety rules in deploy-rules.md:
 * - Spare: interrupt a service only if it is healthy on enough other hosts.
 * - Proof: update one batch of a service's hosts at a time, until the new version has stayed healthy long enough.
 * - Evidence: if a host's health cannot be determined, report it as unknown.
 * - Turns: run conflicting rollouts one at a time.
 */
import { listNames } from "../../base/human_text.ts";
import { drainClaim, REBOOT_CLAIM } from "../leases/lease.ts";
import { isAtWork, isOpen } from "../model/phases.ts";
import type { SkippedHost } from "../model/progress.ts";
import { amountOf, isRollback, type Settings } from "../model/request.ts";
import type {
  FleetEvidence,
  HostEvidence,
  Observation,
  RolloutEvidence,
  ServiceEvidence,
  Target,
} from "../fleet/evidence.ts";

/**
 * The leader waits at least this long to learn a host's health, even if `-wait` is shorter, because gossip and replies
 * can always be slightly delayed.
 */
export const HIDDEN_MS_MIN = 15_000;

/** Why a host cannot start: one of its services would be left with too few healthy hosts. */
export interface Shortage {
  readonly host: string;
  readonly service: string;
  readonly needed: number;
  /** The hosts that are down, if the service has a minimum only because of them. */
  readonly absent: readonly string[];
  /** The hosts that are serving, but don't count because `-tag` has not selected them. */
  readonly unselected: readonly string[];
  /** The leader's name, if it offers this service but is failing, and cannot be repaired first because it restarts. */
  readonly failingLeader: string | undefined;
}

/** What the leader does next. */
export type LeaderStep =
  | { readonly action: "start"; readonly hosts: readonly string[] }
  | { readonly action: "skip"; readonly hosts: readonly SkippedHost[] }
  /** With `shortage`, wait until a service can spare a host. Otherwise wait for the hosts that have started. */
  | { readonly action: "wait"; readonly shortage?: Shortage }
  /** Stop immediately, because all of the service's other hosts failed in this rollout. */
  | { readonly action: "give-up"; readonly shortage: Shortage }
  /** `canStart` is false if no host can be spared, so the rollout could not use the lease yet. */
  | { readonly action: "acquire-batch-lease"; readonly claims: readonly string[]; readonly canStart: boolean }
  | { readonly action: "return-batch-lease" }
  /** Release both leases so that another rollout can run, then wait for the targets and plan again. */
  | { readonly action: "yield" }
  /** Stop, because a newer deployment has replaced the version on this host. */
  | { readonly action: "resign"; readonly host: string }
  /** Start no more hosts. `isFailure` is true if failures are the reason, and `isBusy` if results are outstanding. */
  | { readonly action: "end"; readonly isFailure: boolean; readonly isBusy: boolean }
  | { readonly action: "retain" };

/** `hidden`: the leader cannot currently tell whether the host is healthy. */
export type Health =
  | { readonly is: "well" | "gone" }
  | { readonly is: "failing" | "hidden"; readonly why: string };

/** Decides what the leader does next. Considers reasons to stop first, then skips, leases, and hosts to start. */
export function nextStep(rollout: RolloutEvidence): LeaderStep {
  const { targets, batch, settings, isStopped } = rollout;
  const replaced = targets.find((target) =>
    isReplaced(target, target.destination?.version ?? settings.version)
  );
  if (replaced !== undefined && !isStopped) return { action: "resign", host: replaced.name };
  const failures = targets.filter(isCountedFailure);
  const isBusy = targets.some(({ phase }) => isOpen(phase));
  const isFailure = failures.length > amountOf(settings.maxFailures, targets.length) ||
    failures.filter(({ phase }) => phase === "unknown").length >= batch;
  if (isStopped || isFailure) return { action: "end", isFailure: isFailure && !isStopped, isBusy };
  const skipped = targets.flatMap((target) => skipOf(target, settings) ?? []);
  if (skipped.length > 0) return { action: "skip", hosts: skipped };
  const choice = choose(rollout);
  const { hosts, shortage } = choice;
  if (hosts.length === 0 && !isBusy && shortage !== undefined && isLasting(shortage, rollout)) {
    return { action: "give-up", shortage };
  }
  const turn = leaseStep(rollout, choice);
  if (turn !== undefined) return turn;
  if (hosts.length > 0) return { action: "start", hosts: hosts.map(({ name }) => name) };
  if (isBusy) return { action: "wait" };
  if (shortage !== undefined) return { action: "wait", shortage };
  const hasPayload = isRollback(settings) ||
    targets.some(({ phase, stamp, presence }) =>
      stamp !== undefined || phase === "skipped" && presence !== "left"
    );
  // If the restored version works on another host, a failure within `-max-failures` must not leave the bad version
  // retained.
  const isTolerated = isRollback(settings) &&
    targets.some(({ phase, current, failure, presence }) =>
      phase === "ok" ||
      phase === "skipped" && presence === "alive" && current === settings.version && failure === ""
    );
  const retains = settings.retain && hasPayload && (failures.length === 0 || isTolerated);
  return retains ? { action: "retain" } : { action: "end", isFailure: false, isBusy };
}

/** True if the rollout would not have to wait for a spare host. */
export function canStart(fleet: FleetEvidence): boolean {
  return shortageAtStart(fleet) === undefined;
}

/** Why no host could start right now, if a spare host is the reason. */
export function shortageAtStart(fleet: FleetEvidence): Shortage | undefined {
  const { hosts, shortage } = choose(fleet);
  return hosts.length > 0 ? undefined : shortage;
}

/**
 * True if a rollback can afford to try one more host after a single failure stopped it. That is the only way to tell a
 * broken host from a broken version, but it must not put the last healthy host of a service at risk.
 */
export function canPassFailedHost({ targets, services }: FleetEvidence): boolean {
  // Simply repeating the rollback gets past an excused host. A host is excused once any other host has succeeded.
  const [failed, ...more] = targets.filter((target) =>
    target.phase === "failed"
      ? !isExcused(target)
      : target.phase !== "pending" && target.phase !== "skipped" || target.wasBrokenByRollback
  );
  if (failed?.phase !== "failed" || more.length > 0) return false;
  const healthy = targets.filter((target) =>
    target !== failed && target.presence === "alive" && !isFailing(target)
  );
  const hasSpare = ({ name, serves }: Target) =>
    serves.length === 0
      ? healthy.some((other) => other.name !== name)
      : serves.every((service) =>
        services.get(service)!.serving.values().some((other) => other !== name && other !== failed.name)
      );
  const pending = targets.filter(({ phase }) => phase === "pending");
  return pending.length > 0 && pending.every(hasSpare);
}

/** Returns the reason to skip a pending target, if there is one. */
export function skipOf(target: Target, settings: FleetEvidence["settings"]): SkippedHost | undefined {
  const { name: member, phase, presence, current, failure, isUnaffected } = target;
  if (phase !== "pending") return undefined;
  if (presence === "left") return { member, reason: "left" };
  if (isUnaffected) return { member, reason: "unaffected" };
  const isCurrent = settings.skipCurrent && current === settings.version && !target.isBehind &&
    failure === "";
  return isCurrent ? { member, reason: "current" } : undefined;
}

/** Finds the services that a single batch could take down, because their minimum is 0. The plan warns about them. */
export function unguarded(fleet: FleetEvidence): string[] {
  const going = fleet.targets.filter((target) => skipOf(target, fleet.settings) === undefined);
  return [...fleet.services].filter(([service, { serving }]) => {
    const lost = going.filter((target) =>
      serving.has(target.name) && interrupted(target, fleet).includes(service)
    );
    return minimumOf(service, fleet) === 0 && lost.length > 0 && lost.length === serving.size &&
      lost.length <= fleet.batch;
  }).map(([service]) => service);
}

function isFailing({ failure, wasFailing }: Target): boolean {
  return failure !== "" || wasFailing === true;
}

/** True if a rollback tolerates this host's failure, because it was already broken for an unrelated reason. */
function isExcused({ wasFailing, wasBrokenByRollback }: Target): boolean {
  return wasFailing === true && !wasBrokenByRollback;
}

/** True if the host counts towards `-max-failures`. */
function isCountedFailure(target: Target): boolean {
  return (target.phase === "failed" || target.phase === "unknown") && !isExcused(target);
}

interface HostChoice {
  readonly hosts: readonly Target[];
  /** The first host that a service cannot spare. */
  readonly shortage?: Shortage | undefined;
}

/** Chooses the hosts to start now. */
function choose(fleet: FleetEvidence): HostChoice {
  const pending = fleet.targets.filter((target) =>
    target.phase === "pending" && skipOf(target, fleet.settings) === undefined
  );
  const choice = chooseFrom(candidatesOf(pending, fleet), fleet);
  const isStuck = choice.hosts.length === 0 && choice.shortage !== undefined &&
    !fleet.targets.some(({ phase }) => isOpen(phase));
  if (!isStuck) return choice;
  // A host whose handler was still running normally goes last. But if that run has since broken the host, it must be
  // restored now, because the other hosts are waiting for it to serve.
  const broken = pending.filter(({ wasRunning, endsLeader, failure }) =>
    wasRunning && !endsLeader && failure !== ""
  );
  return { ...choice, hosts: chooseFrom(broken, fleet).hosts };
}

/** Returns the candidates that rules 1 and 2 allow to start now. */
function chooseFrom(candidates: readonly Target[], fleet: FleetEvidence): HostChoice {
  // A host with an unknown result may still be deploying, so it still counts towards the batch.
  const inBatch = fleet.targets.filter((target) =>
    isAtWork(target.phase) || target.phase === "unknown" && !isExcused(target)
  );
  const proven = provenServices(fleet);
  const spare = spareHosts(fleet, proven);
  const tried = hostsOnTrial(fleet, proven);
  const hosts: Target[] = [];
  let shortage: Shortage | undefined;
  for (const target of candidates) {
    const { name, serves, checks } = target;
    if (inBatch.length + hosts.length >= fleet.batch) break;
    // While an unproven service has a full batch on trial, only failing hosts that are not serving it may start.
    const full = [...tried.keys()].filter((service) => tried.get(service)! >= fleet.batch);
    if (full.some((service) => !isFailing(target) || serves.includes(service))) break;
    const lost = interrupted(target, fleet).filter((service) => serves.includes(service));
    const service = lost.find((each) =>
      spare.get(each)!.size - Number(spare.get(each)!.has(name)) < minimumOf(each, fleet)
    );
    if (service !== undefined) {
      shortage ??= shortageOf(name, service, fleet);
      continue;
    }
    hosts.push(target);
    for (const each of lost) spare.get(each)!.delete(name);
    for (const each of checks) if (tried.has(each)) tried.set(each, tried.get(each)! + 1);
  }
  return { hosts, shortage };
}

/**
 * Failing hosts go first. Hosts on which a handler is still running wait for all the others, and a leader that restarts
 * itself goes last of all.
 */
function candidatesOf(pending: readonly Target[], { targets }: FleetEvidence): Target[] {
  const priorityOf = ({ endsLeader, wasRunning }: Target) => endsLeader ? 2 : wasRunning ? 1 : 0;
  const priority = pending.reduce((lowest, target) => Math.min(lowest, priorityOf(target)), 2);
  if (priority === 2 && targets.some(({ phase }) => isOpen(phase))) return [];
  return pending.filter((target) => priorityOf(target) === priority).sort((a, b) =>
    Number(isFailing(b)) - Number(isFailing(a))
  );
}

// Rule 1, spare: a host may start only if each service that its run would take offline keeps its minimum of hosts.

/**
 * The services that a run on this host interrupts by draining them. Without `drain`, its checked services count
 * instead, but only if the user has set `-min-healthy`.
 */
function interrupted({ drains, checks }: HostEvidence, { settings }: FleetEvidence): readonly string[] {
  return drains.length === 0 && parseInt(settings.minHealthy) > 0 ? checks : drains;
}

/**
 * How many hosts must keep serving a service. The default is 1, but drops to 0 in two cases:
 * - The service has only one host. Hosts count if they were healthy or had a failed run at some point in the rollout,
 *   and so do hosts that are down.
 * - The user put all targets in one batch, including those that are down.
 *
 * A rollback restores service, so it ignores hosts that are down, and needs no `-batch` for a single target.
 */
function minimumOf(service: string, { services, settings, batch, targets }: FleetEvidence): number {
  const evidence = services.get(service)!;
  const { mostHealthy, mostOffering, selectedAbsent } = evidence;
  if (settings.minHealthy !== "") return amountOf(settings.minHealthy, mostOffering, Math.ceil);
  if (isRollback(settings)) return Number(mostHealthy >= 2 && batch < targets.length);
  const all = targets.length + selectedAbsent;
  const coversAll = settings.hasBatch && amountOf(settings.batch, all) >= all;
  return Number(hasSeveral(evidence) && !coversAll);
}

function hasSeveral({ mostHealthy, absent, booting }: ServiceEvidence): boolean {
  return mostHealthy + absent.length + booting >= 2;
}

/** If `-tag` selects several hosts of a service, one of those must keep serving: staging is no spare for production. */
function poolOf(service: string, { services, settings }: FleetEvidence): ServiceEvidence {
  const { selection, ...all } = services.get(service)!;
  return selection && hasSeveral(selection) && settings.minHealthy === "" && !isRollback(settings)
    ? selection
    : all;
}

/** The hosts that count towards each service's minimum. Hosts running an unproven version don't count. */
function spareHosts(fleet: FleetEvidence, proven: ReadonlySet<string>): Map<string, Set<string>> {
  const spare = new Map(fleet.services.keys().map((each) => [each, new Set(poolOf(each, fleet).serving)]));
  for (const target of fleet.targets) {
    const isOut = isAtWork(target.phase) || target.phase === "unknown";
    const unproven = target.phase === "observing"
      ? target.checks.filter((service) => !proven.has(service))
      : [];
    for (const service of isOut ? interrupted(target, fleet) : unproven) {
      spare.get(service)!.delete(target.name);
    }
  }
  return spare;
}

function shortageOf(host: string, service: string, fleet: FleetEvidence): Shortage {
  const leader = fleet.targets.find(({ endsLeader, phase }) => endsLeader && phase === "pending");
  const isCause = leader !== undefined && leader.failure !== "" && leader.checks.includes(service) &&
    !leader.serves.includes(service);
  const { mostHealthy, absent, serving } = poolOf(service, fleet);
  return {
    host,
    service,
    unselected: [...fleet.services.get(service)!.serving].filter((name) => !serving.has(name)),
    absent: mostHealthy < 2 && fleet.settings.minHealthy === "" ? absent : [],
    needed: minimumOf(service, fleet),
    failingLeader: isCause ? leader.name : undefined,
  };
}

/** True if all of the service's other hosts failed in this rollout, so there is no point in waiting for them. */
function isLasting({ host, service }: Shortage, fleet: FleetEvidence): boolean {
  const down = new Set(
    fleet.targets.filter((each) => each.isLeftFailing && each.failure !== "").map(({ name }) => name),
  );
  const others = [...poolOf(service, fleet).hosts].filter((name) => name !== host);
  return others.length > 0 && others.every((name) => down.has(name));
}

// Rule 2, proof: at most one batch of a service's hosts is on trial until one has been seen serving for `-observe`.

function provenServices({ targets }: FleetEvidence): Set<string> {
  return new Set(targets.flatMap(({ phase, proves }) => phase === "ok" ? proves : []));
}

/** For each unproven service, the number of hosts that are deploying or being observed. */
function hostsOnTrial(
  { targets, services }: FleetEvidence,
  proven: ReadonlySet<string>,
): Map<string, number> {
  const open = targets.filter(({ phase }) => isOpen(phase));
  const unproven = [...services.keys()].filter((service) => !proven.has(service));
  return new Map(
    unproven.map((service) => [service, open.filter(({ checks }) => checks.includes(service)).length]),
  );
}

// Rule 3, evidence: only what the leader has observed counts.

/** Assesses the health of a host whose run succeeded. */
export function healthOf({ presence, isSilent, checks, seen, failure, isBusy }: HostEvidence): Health {
  if (presence === "left") return { is: "gone" };
  if (presence === "failed") return { is: "failing", why: "its agent has failed" };
  if (checks.length === 0) return { is: "well" };
  if (isSilent) return { is: "hidden", why: "its agent is not responding" };
  if (failure !== "" && !isBusy) return { is: "failing", why: failure };
  const unseen = checks.filter((service) => !seen.includes(service));
  if (failure === "" && unseen.length === 0) return { is: "well" };
  const why = isBusy
    ? "another deployment is running on it"
    : `its tag ${listNames(unseen)} has not reappeared in gossip`;
  return { is: "hidden", why };
}

/** The result of observing a host after its run, or undefined if the observation must continue. */
export function observationResult(
  host: HostEvidence,
  { seenMs, hiddenMs }: Observation,
  { observeMs, waitMs }: Pick<Settings, "observeMs" | "waitMs">,
): { readonly status: "ok" | "failed" | "unknown"; readonly why: string } | undefined {
  const health = healthOf(host);
  switch (health.is) {
    case "gone":
      return { status: "unknown", why: "it left the cluster during its observation period" };
    case "failing":
      return { status: "failed", why: health.why };
    case "hidden":
      return hiddenMs < Math.max(HIDDEN_MS_MIN, waitMs) ? undefined : { status: "unknown", why: health.why };
    case "well":
      return seenMs >= observeMs || host.checks.length === 0 ? { status: "ok", why: "" } : undefined;
  }
}

/** True if a newer deployment has started on a host that had this version, so its health reflects another version. */
export function isReplaced(
  { stamp, lastStamp, current }: Pick<Target, "stamp" | "lastStamp" | "current">,
  version: string,
): boolean {
  return stamp !== undefined && lastStamp > stamp && current !== version;
}

// Rule 4, turns: rollouts take turns batch by batch if they interrupt a common service, or both reboot hosts.

/** The lease action needed before the chosen hosts can start, if any. */
function leaseStep(rollout: RolloutEvidence, { hosts, shortage }: HostChoice): LeaderStep | undefined {
  const { targets, batchLease: { claims, isUsed, isWanted, isOver } } = rollout;
  const isBusy = targets.some(({ phase }) => isOpen(phase));
  const isShort = hosts.length === 0 && shortage !== undefined && !isBusy;
  if (isShort && rollout.isWanted) return { action: "yield" };
  // Another rollout's batch may be causing the shortage, so queue for the lease even if no host can start.
  const next = isShort ? targets.filter(({ name }) => name === shortage.host) : hosts;
  const needed = next.flatMap((target) => claimsOf(target, rollout, target.serves));
  if (claims.length === 0) {
    if (needed.length === 0) return undefined;
    const all = targets.flatMap((target) =>
      target.phase === "pending" ? claimsOf(target, rollout, target.checks) : []
    );
    return { action: "acquire-batch-lease", claims: [...new Set([...needed, ...all])], canStart: !isShort };
  }
  const isEnding = isOver || isUsed && isWanted || needed.some((claim) => !claims.includes(claim));
  const proven = provenServices(rollout);
  const isInBatch = (target: Target) =>
    claimsOf(target, rollout, target.checks).length > 0 &&
    (isAtWork(target.phase) ||
      target.phase === "observing" && target.checks.some((service) => !proven.has(service)));
  if (targets.some(isInBatch)) return isEnding && needed.length > 0 ? { action: "wait" } : undefined;
  return isEnding || needed.length === 0 ? { action: "return-batch-lease" } : undefined;
}

/**
 * The claims that the batch lease needs for this host.
 * @param services only these services are considered.
 */
function claimsOf(target: Target, fleet: FleetEvidence, services: readonly string[]): string[] {
  const lost = interrupted(target, fleet).filter((service) => services.includes(service));
  return [...lost.map(drainClaim), ...target.reboots ? [REBOOT_CLAIM] : []];
}
