/** When a host may go: the rules of spare, proof and turns in docs/deploy.md, and the limits of a batch and of failures. */
import type { Command } from "../world/command.ts";
import type { Host } from "../world/host.ts";
import { drains, servicesOf } from "../world/host_spec.ts";
import type { World } from "../world/world.ts";
import {
  amountOf,
  batchOf,
  CONFUSION_MS,
  GOSSIP_MS,
  isCalm,
  nameOf,
  offers,
  serves,
  targetCounts,
  type Turn,
  type Verdicts,
} from "./facts.ts";

export class PaceRules {
  constructor(readonly world: World, readonly turns: readonly Turn[], readonly verdicts: Verdicts) {}

  judge(): void {
    for (const turn of this.turns) {
      for (const service of turn.served) {
        if (turn.interrupted.includes(service)) this.#spare(turn, service);
        this.#proof(turn, service);
      }
      this.#batch(turn);
      this.#failures(turn);
      this.#stop(turn);
      for (const earlier of this.#before(turn)) {
        if (earlier.command !== turn.command) this.#takeTurns(earlier, turn);
      }
    }
  }

  #before(turn: Turn): Turn[] {
    return this.turns.slice(0, this.turns.indexOf(turn));
  }

  #ownBefore(turn: Turn): Turn[] {
    return this.#before(turn).filter(({ command }) => command === turn.command);
  }

  /** A host goes only if each service that it interrupts keeps its minimum. */
  #spare(turn: Turn, service: string): void {
    const needed = this.#minimum(turn, service);
    if (needed === 0) return;
    const others = this.world.hosts.filter((host) =>
      host !== turn.host && this.#mayServe(host, service, turn)
    );
    const text = `${nameOf(turn)} leaves ${service} with ${others.length} of ${needed} hosts`;
    this.verdicts.expect("spare", others.length >= needed, turn.goMs, text);
  }

  /** The least that `-min-healthy` can mean. */
  #minimum(turn: Turn, service: string): number {
    const { world } = this;
    const { command, goMs } = turn;
    const [written = "auto"] = command.values("min-healthy");
    const hosts = world.hosts.filter((host) => offers(host, service));
    if (written !== "auto") {
      const present = hosts.filter((host) =>
        host.up.always(goMs - GOSSIP_MS, goMs) && isCalm(world, [host, command.host], goMs)
      );
      return amountOf(written, present.length, Math.ceil);
    }
    const own = [...this.#ownBefore(turn), turn];
    const hadTwo = ({ goMs }: Turn) =>
      hosts.filter((host) =>
        serves(host, service, goMs - 2 * GOSSIP_MS, goMs - 1) && isCalm(world, [host, command.host], goMs)
      )
        .length >= 2;
    const coversAll = batchOf(world, command) >= Math.max(own.length, targetCounts(world, command).least);
    return !coversAll && own.some(hadTwo) ? 1 : 0;
  }

  /** True if the host serves, or if the leader cannot know yet that it has stopped. It must know what roll-outs do. */
  #mayServe(host: Host, service: string, turn: Turn): boolean {
    const { goMs, command } = turn;
    const isConfused = !isCalm(this.world, [host, turn.host, command.host], goMs);
    const isKnown = (other: Turn) =>
      other.command === command || drains(other.run.handler) && drains(turn.run.handler) && !isConfused &&
        isCalm(this.world, [other.command.host], goMs);
    const last = this.turns.findLast((other) =>
      other.host === host && other.goMs <= goMs && other.served.includes(service) &&
      other.interrupted.includes(service) && isKnown(other)
    );
    const fromMs = Math.max(this.#newsMs(turn, isConfused), last?.run.endMs ?? 0);
    return offers(host, service) && fromMs <= goMs && host.listed.get(service)!.ever(fromMs, goMs);
  }

  /** The leader may not know what has happened since this time. */
  #newsMs({ goMs, host, command }: Turn, isConfused: boolean): number {
    const pausedMs = [host, command.host].map(({ troubled }) => troubled.totalMs(command.startMs, goMs));
    return goMs - (isConfused ? CONFUSION_MS + Math.max(...pausedMs) : GOSSIP_MS);
  }

  /** Until a version is proven for a service, at most one batch of its hosts is at work or observed. */
  #proof(turn: Turn, service: string): void {
    const { command, goMs } = turn;
    const observeMs = command.durationMs("observe", "10s");
    const hasResult = ({ host }: Turn) =>
      command.results.some(({ member, atMs }) => member === host.name && atMs <= goMs + GOSSIP_MS);
    const open = this.#ownBefore(turn).filter((other) => other.served.includes(service) && !hasResult(other));
    if (observeMs === 0 || open.length < batchOf(this.world, command)) return;
    const isProven = this.world.runs.some(({ host, name, payload, outcome, services, backMs }) =>
      name === command.name && payload === turn.run.payload && outcome === "ok" &&
      services.includes(service) &&
      host.listed.get(service)!.totalMs(backMs, goMs) >= observeMs - GOSSIP_MS / 2
    );
    const text = `${nameOf(turn)} goes after ${
      open.map(({ host }) => host.name)
    }, without proof for ${service}`;
    this.verdicts.expect("proof", isProven, goMs, text);
  }

  #batch(turn: Turn): void {
    const { command, goMs, run } = turn;
    const hasFailed = ({ host }: Turn) =>
      command.results.some(({ member, status }) =>
        member === host.name && (status === "FAILED" || status !== "ok" && command.isRollback)
      );
    const atWork = this.#ownBefore(turn).filter((other) =>
      (hasFailed(other) ? other.run.endMs : other.run.backMs) > goMs
    );
    const text = `${nameOf(turn)} goes while ${atWork.map(({ host }) => host.name)} are at work`;
    this.verdicts.expect("batch", atWork.length < batchOf(this.world, command), goMs, text);
    if (drains(run.handler)) {
      this.verdicts.expect("drain", !run.wasListed, run.startMs, `${nameOf(turn)} is in DNS`);
    }
  }

  #failures(turn: Turn): void {
    const { command } = turn;
    const allowed = amountOf(
      command.values("max-failures")[0] ?? "0",
      targetCounts(this.world, command).most,
    );
    const failed = command.results.filter(({ status, atMs }) => status !== "ok" && this.#isLater(turn, atMs));
    const members = new Set(failed.map(({ member }) => this.world.host(member)));
    const count = [...members].filter((host) => !command.isRollback || this.#wasWell(host, command)).length;
    if (count === 0) return;
    this.verdicts.expect(
      "failures",
      count <= allowed,
      turn.goMs,
      `${nameOf(turn)} goes after ${count} failures`,
    );
  }

  /** True if nothing had ever failed on the host before this command. */
  #wasWell(host: Host, command: Command): boolean {
    const { rollouts } = this.world;
    const { startMs } = command;
    const hasFailed = ({ results }: Command) =>
      results.some(({ member, status }) => member === host.name && status !== "ok");
    const goMs = this.turns.find((turn) => turn.command === command && turn.host === host)?.goMs ?? Infinity;
    return host.runs.every((run) =>
      run.startMs >= goMs || run.outcome === "ok" && run.backMs < startMs - CONFUSION_MS / 4
    ) &&
      !rollouts.some((other) => other !== command && hasFailed(other)) && !host.troubled.ever(0, startMs) &&
      host.spec.copies.length <= 1 &&
      servicesOf(host.spec).every((service) => serves(host, service, startMs - 2 * GOSSIP_MS, goMs - 1));
  }

  #stop(turn: Turn): void {
    const { stoppedMs } = turn.command;
    if (stoppedMs === Infinity) return;
    this.verdicts.expect(
      "stop",
      !this.#isLater(turn, stoppedMs),
      turn.goMs,
      `${nameOf(turn)} goes after its stop`,
    );
  }

  /** True if the leader has surely started the host after this time. A handler can wait in its queue. */
  #isLater({ host, command, goMs, served, run }: Turn, ms: number): boolean {
    const hasWaited = host.runs.some((other) =>
      other !== run && other.startMs < goMs && other.endMs > ms - GOSSIP_MS
    );
    const drainMs = served.length > 0 ? 0 : GOSSIP_MS;
    return !hasWaited && goMs - drainMs > ms + GOSSIP_MS &&
      isCalm(this.world, [host, command.host], ms, goMs);
  }

  /** Roll-outs take turns if they drain a common service, or both reboot hosts. */
  #takeTurns(first: Turn, second: Turn): void {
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

/** A roll-out that will start no further host gives up its turn, so that a repair need not wait for a handler that hangs. */
function isEnding(world: World, command: Command, ms: number): boolean {
  const { askedToStopMs, startMs, endMs, results, name } = command;
  const failedMs = results.find(({ status }) => status !== "ok")?.atMs ?? Infinity;
  // An event waits for no turn, and replaces the version of the roll-out.
  const event = world.commands.find((other) =>
    other.args[0] === "event" && other.name === name && other.startMs >= startMs
  );
  return Math.min(askedToStopMs, endMs, failedMs - GOSSIP_MS, event?.startMs ?? Infinity) <= ms;
}
