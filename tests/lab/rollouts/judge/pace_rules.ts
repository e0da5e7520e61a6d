/** When a host may go: the rules of spare, proof and turns in deploy-rules.md, and the limits of a batch and of failures. */
import type { Command } from "../world/command.ts";
import type { Host } from "../world/host.ts";
import { drains, servicesOf } from "../world/host_spec.ts";
import type { World } from "../world/world.ts";
import { NO, YES } from "./certainty.ts";
import {
  amountOf,
  batchOf,
  CONFUSION_MS,
  GOSSIP_MS,
  hasTags,
  isCalm,
  JOIN_MS,
  type LedRun,
  nameOf,
  offers,
  serves,
  targetCounts,
  type Verdicts,
} from "./facts.ts";

export class PaceRules {
  constructor(readonly world: World, readonly ledRuns: readonly LedRun[], readonly verdicts: Verdicts) {}

  judge(): void {
    for (const led of this.ledRuns) {
      for (const service of led.served) {
        if (led.interrupted.includes(service)) {
          this.#spare(led, service);
          this.#selectedSpare(led, service);
        }
        this.#proof(led, service);
      }
      this.#batch(led);
      this.#failures(led);
      this.#stop(led);
      for (const earlier of this.#before(led)) {
        if (earlier.command !== led.command) this.#takeTurns(earlier, led);
      }
    }
  }

  #before(led: LedRun): LedRun[] {
    return this.ledRuns.slice(0, this.ledRuns.indexOf(led));
  }

  #ownBefore(led: LedRun): LedRun[] {
    return this.#before(led).filter(({ command }) => command === led.command);
  }

  /** A host goes only if each service that it interrupts keeps its minimum. */
  #spare(led: LedRun, service: string): void {
    const needed = this.#minimum(led, service);
    if (needed === 0) return;
    const others = this.world.hosts.filter((host) => host !== led.host && this.#mayServe(host, service, led));
    const text = `${nameOf(led)} leaves ${service} with ${others.length} of ${needed} hosts`;
    this.verdicts.expect("spare", others.length >= needed, led.goMs, text);
  }

  /** If `-tag` selects several hosts of a service, `auto` keeps one of those. */
  #selectedSpare(led: LedRun, service: string): void {
    const { command, goMs } = led;
    const { hosts } = this.world;
    const [written = "auto"] = command.values("min-healthy");
    if (written !== "auto" || command.isRollback || command.values("node").length > 0) return;
    if (command.values("tag").length === 0 || command.host.upgradedMs > command.startMs) return;
    const known = hosts.filter((host) =>
      hasTags(command, host) === YES &&
      (host.up.always(command.startMs - JOIN_MS, command.startMs) || host.crashed.at(command.startMs))
    );
    if (!known.includes(led.host) || this.#minimum(led, service, known) === 0) return;
    const hasSpare = hosts.some((host) =>
      host !== led.host && hasTags(command, host) !== NO && this.#mayServe(host, service, led)
    );
    const text = `${nameOf(led)} leaves ${service} without a selected host`;
    this.verdicts.expect("selected-spare", hasSpare, goMs, text);
  }

  /** True if the run's host has seen this partner serve until it crashed, and nothing can have made it forget that. */
  #isAwaited(partner: Host, service: string, { host, command, goMs }: LedRun): boolean {
    const { world } = this;
    const crashMs = partner.crashed.changesMs.findLast((ms) => ms <= goMs);
    if (crashMs === undefined || !partner.crashed.always(Math.min(goMs, command.startMs), goMs)) return false;
    const seenMs = crashMs - JOIN_MS;
    const { isForgetful, options = {} } = host.spec;
    const mayForget = isForgetful || host.bootedMs > 0 || host.upgradedMs > 0 ||
      host.diskFaults.ever(0, goMs) ||
      Object.keys(options).some((key) => key.startsWith("reconnect_timeout"));
    const isRemoved = world.commands.some(({ args, startMs }) =>
      args[0] === "force-leave" && args.includes(partner.name) && startMs <= goMs
    );
    return !mayForget && !isRemoved && serves(partner, service, seenMs, crashMs - 1) &&
      host.up.always(seenMs, crashMs) && isCalm(world, [host, partner], crashMs - 1);
  }

  /** The least that `-min-healthy` can mean among these hosts. */
  #minimum(led: LedRun, service: string, among = this.world.hosts): number {
    const { world } = this;
    const { command, goMs } = led;
    const [written = "auto"] = command.values("min-healthy");
    const hosts = among.filter((host) => offers(host, service));
    if (written !== "auto") {
      const present = hosts.filter((host) =>
        host.up.always(goMs - GOSSIP_MS, goMs) && isCalm(world, [host, command.host], goMs)
      );
      return amountOf(written, present.length, Math.ceil);
    }
    const isAwaited = (host: Host) => host !== led.host && this.#isAwaited(host, service, led);
    if (!command.isRollback && command.values("batch").length === 0 && hosts.some(isAwaited)) {
      this.verdicts.count("spare of a host that is down");
      if (serves(led.host, service, command.startMs - GOSSIP_MS, goMs - 1)) return 1;
    }
    const own = [...this.#ownBefore(led), led];
    const hadTwo = ({ goMs }: LedRun) =>
      hosts.filter((host) =>
        serves(host, service, goMs - 2 * GOSSIP_MS, goMs - 1) && isCalm(world, [host, command.host], goMs)
      )
        .length >= 2;
    const coversAll = batchOf(world, command) >= Math.max(own.length, targetCounts(world, command).least);
    return !coversAll && own.some(hadTwo) ? 1 : 0;
  }

  /** True if the host serves, or if the leader cannot know yet that it has stopped. It must know what rollouts do. */
  #mayServe(host: Host, service: string, led: LedRun): boolean {
    const { goMs, command } = led;
    const isConfused = !isCalm(this.world, [host, led.host, command.host], goMs);
    const isKnown = (other: LedRun) =>
      other.command === command || drains(other.run.handler) && drains(led.run.handler) && !isConfused &&
        isCalm(this.world, [other.command.host], goMs);
    const last = this.ledRuns.findLast((other) =>
      other.host === host && other.goMs <= goMs && other.served.includes(service) &&
      other.interrupted.includes(service) && isKnown(other)
    );
    const fromMs = Math.max(this.#newsMs(led, isConfused), last?.run.endMs ?? 0);
    return offers(host, service) && fromMs <= goMs && host.listed.get(service)!.ever(fromMs, goMs);
  }

  /** The leader may not know what has happened since this time. */
  #newsMs({ goMs, host, command }: LedRun, isConfused: boolean): number {
    const pausedMs = [host, command.host].map(({ troubled }) => troubled.totalMs(command.startMs, goMs));
    return goMs - (isConfused ? CONFUSION_MS + Math.max(...pausedMs) : GOSSIP_MS);
  }

  /** Until a version is proven for a service, at most one batch of its hosts is at work or observed. */
  #proof(led: LedRun, service: string): void {
    const { command, goMs } = led;
    const observeMs = command.durationMs("observe", "10s");
    const hasResult = ({ host }: LedRun) =>
      command.results.some(({ member, atMs }) => member === host.name && atMs <= goMs + GOSSIP_MS);
    const open = this.#ownBefore(led).filter((other) => other.served.includes(service) && !hasResult(other));
    if (observeMs === 0 || open.length < batchOf(this.world, command)) return;
    const isProven = this.world.runs.some(({ host, name, payload, outcome, services, backMs }) =>
      name === command.name && payload === led.run.payload && outcome === "ok" &&
      services.includes(service) &&
      host.listed.get(service)!.totalMs(backMs, goMs) >= observeMs - GOSSIP_MS / 2
    );
    const text = `${nameOf(led)} goes after ${
      open.map(({ host }) => host.name)
    }, without proof for ${service}`;
    this.verdicts.expect("proof", isProven, goMs, text);
  }

  #batch(led: LedRun): void {
    const { command, goMs, run } = led;
    const hasFailed = ({ host }: LedRun) =>
      command.results.some(({ member, status }) =>
        member === host.name && (status === "FAILED" || status !== "ok" && command.isRollback)
      );
    const atWork = this.#ownBefore(led).filter((other) =>
      (hasFailed(other) ? other.run.endMs : other.run.backMs) > goMs
    );
    const text = `${nameOf(led)} goes while ${atWork.map(({ host }) => host.name)} are at work`;
    this.verdicts.expect("batch", atWork.length < batchOf(this.world, command), goMs, text);
    if (drains(run.handler)) {
      this.verdicts.expect("drain", !run.wasListed, run.startMs, `${nameOf(led)} is in DNS`);
    }
  }

  #failures(led: LedRun): void {
    const { command } = led;
    const allowed = amountOf(
      command.values("max-failures")[0] ?? "0",
      targetCounts(this.world, command).most,
    );
    const failed = command.results.filter(({ status, atMs }) => status !== "ok" && this.#isLater(led, atMs));
    const members = new Set(failed.map(({ member }) => this.world.host(member)));
    const count = [...members].filter((host) => !command.isRollback || this.#wasWell(host, command)).length;
    if (count === 0) return;
    this.verdicts.expect(
      "failures",
      count <= allowed,
      led.goMs,
      `${nameOf(led)} goes after ${count} failures`,
    );
  }

  /** True if nothing had ever failed on the host before this command. One without a way back fails without a run. */
  #wasWell(host: Host, command: Command): boolean {
    const { rollouts } = this.world;
    const { startMs } = command;
    const hasFailed = ({ results }: Command) =>
      results.some(({ member, status }) => member === host.name && status !== "ok");
    const goMs = this.ledRuns.find((led) => led.command === command && led.host === host)?.goMs;
    return goMs !== undefined &&
      host.runs.every((run) =>
        run.startMs >= goMs || run.outcome === "ok" && run.backMs < startMs - CONFUSION_MS / 4
      ) &&
      !rollouts.some((other) => other !== command && hasFailed(other)) && !host.troubled.ever(0, startMs) &&
      host.spec.copies.length <= 1 &&
      servicesOf(host.spec).every((service) => serves(host, service, startMs - 2 * GOSSIP_MS, goMs - 1));
  }

  #stop(led: LedRun): void {
    const { stoppedMs } = led.command;
    if (stoppedMs === Infinity) return;
    this.verdicts.expect(
      "stop",
      !this.#isLater(led, stoppedMs),
      led.goMs,
      `${nameOf(led)} goes after its stop`,
    );
  }

  /** True if the leader has surely started the host after this time. A handler can wait in its queue. */
  #isLater({ host, command, goMs, served, run }: LedRun, ms: number): boolean {
    const hasWaited = host.runs.some((other) =>
      other !== run && other.startMs < goMs && other.endMs > ms - GOSSIP_MS
    );
    const drainMs = served.length > 0 ? 0 : GOSSIP_MS;
    return !hasWaited && goMs - drainMs > ms + GOSSIP_MS &&
      isCalm(this.world, [host, command.host], ms, goMs);
  }

  /** Rollouts take turns if they drain a common service, or both reboot hosts. */
  #takeTurns(first: LedRun, second: LedRun): void {
    const both = [first, second];
    const common = first.served.filter((service) => second.served.includes(service));
    const conflict = both.every(({ run }) => run.handler.restarts === "host" && run.backMs > run.endMs) ||
      both.every(({ run }) => drains(run.handler)) && common.length > 0;
    const involved = both.flatMap(({ host, command }) => [host, command.host]);
    if (!conflict || second.command.startMs > first.run.backMs) return;
    if (
      !isCalm(this.world, involved, first.goMs, second.goMs) ||
      isEnding(this.world, first.command, second.goMs)
    ) {
      return;
    }
    const text = `${nameOf(second)} goes while ${nameOf(first)} is at work`;
    this.verdicts.expect("turns", first.run.backMs <= second.goMs, second.goMs, text);
  }
}

/** A rollout that will start no further host gives up its turn, so that a repair need not wait for a handler that hangs. */
function isEnding(world: World, command: Command, ms: number): boolean {
  const { askedToStopMs, startMs, endMs, results, name } = command;
  const failedMs = results.find(({ status }) => status !== "ok")?.atMs ?? Infinity;
  // An event waits for no turn, and replaces the version of the rollout.
  const event = world.commands.find((other) =>
    other.args[0] === "event" && other.name === name && other.startMs >= startMs
  );
  return Math.min(askedToStopMs, endMs, failedMs - GOSSIP_MS, event?.startMs ?? Infinity) <= ms;
}
