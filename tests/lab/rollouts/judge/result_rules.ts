/** What a rollout reports must be true: the rule of evidence in deploy-rules.md, the summary, and the waits. */
import type { Command, Result } from "../world/command.ts";
import type { Host } from "../world/host.ts";
import { CHECK_INTERVAL_MS, drains, servicesOf } from "../world/host_spec.ts";
import type { World } from "../world/world.ts";
import {
  CONFUSION_MS,
  GOSSIP_MS,
  handlerOf,
  hasSkipped,
  isCalm,
  isDrained,
  type LedRun,
  nameOf,
  targetsOf,
  type Verdicts,
} from "./facts.ts";

/** A leader knows of a crash after this time. */
const NOTICE_MS = 2 * CHECK_INTERVAL_MS + 2 * GOSSIP_MS;
/** Members that have failed within this time can be one side of a partition. */
const TOGETHER_MS = 120_000;
/** A rollout that could start a host must do so within this time. It includes the end of a lease. */
const STALL_MS = 30_000;

export class ResultRules {
  constructor(readonly world: World, readonly ledRuns: readonly LedRun[], readonly verdicts: Verdicts) {}

  judge(): void {
    for (const command of this.world.rollouts) {
      const own = this.ledRuns.filter((led) => led.command === command);
      for (const result of command.results) if (result.status === "ok") this.#evidence(command, result, own);
      if (command.hasSucceeded) this.#done(command, own);
      if (command.has("retain") && command.summary !== "") this.#retained(command);
      this.#lostTurn(command, own);
      if (!command.isRollback) this.#stall(command, own);
    }
  }

  /** `ok` means that the handler has succeeded, and that the host was then in DNS for `-observe`. */
  #evidence(command: Command, { member, atMs }: Result, own: readonly LedRun[]): void {
    const led = own.find(({ host }) => host.name === member);
    const hasRun = led?.run.outcome === "ok" && led.run.backMs <= atMs;
    const ranUnseen = led === undefined &&
      this.world.host(member).runs.some(({ name, outcome, startMs, backMs }) =>
        name === command.name && outcome === "ok" && startMs >= command.startMs && backMs <= atMs
      );
    this.verdicts.expect(
      "ok",
      hasRun || ranUnseen,
      atMs,
      `${command.label} says ok for ${member} without a successful run`,
    );
    if (!hasRun) return;
    const { host, run } = led;
    const observeMs = command.askedToStopMs <= atMs ? 0 : command.durationMs("observe", "10s");
    for (const service of run.services.filter((service) => !isDrained(host, service, led.goMs, atMs))) {
      const listedMs = host.listed.get(service)!.totalMs(run.backMs, atMs);
      const hasAnswered = host.application.answering.get(service)!.ever(run.backMs + 1, atMs);
      const text = `${nameOf(led)} is ok, but ${service} was in DNS for ${
        Math.round(listedMs)
      } of ${observeMs} ms`;
      this.verdicts.expect("evidence", hasAnswered && listedMs >= observeMs - GOSSIP_MS, atMs, text);
    }
  }

  /** After a success, each target has had the version, and those that it has run on still answer. */
  #done(command: Command, own: readonly LedRun[]): void {
    const { world, verdicts } = this;
    const { startMs, endMs, label, payload } = command;
    const isPresent = (host: Host) =>
      host.up.always(startMs - 2 * GOSSIP_MS, endMs) && isCalm(world, [host, command.host], startMs, endMs);
    for (
      const host of command.name === "deploy" && !command.isRollback
        ? targetsOf(world, command).filter(isPresent)
        : []
    ) {
      if (hasSkipped(host, startMs, endMs, payload) || isNamedAsLeft(host, command)) continue;
      const installs = host.runs.filter(({ name, outcome, endMs: ms }) =>
        name === "deploy" && outcome === "ok" && ms <= endMs
      );
      const since = installs.slice(Math.max(0, installs.findLastIndex((run) => run.endMs <= startMs)));
      const text = `${label} has succeeded, but ${host.name} has ${since.at(-1)?.payload ?? "no version"}`;
      verdicts.expect("done", since.some((run) => run.payload === payload), endMs, text);
    }
    for (const led of own.filter(({ host }) => isPresent(host))) {
      const { host, run } = led;
      if (host.runs.some((other) => other.number > run.number && other.startMs <= endMs + 2 * GOSSIP_MS)) {
        continue;
      }
      for (const service of run.services.filter((service) => !isDrained(host, service, startMs, endMs))) {
        const hasAnswered = host.application.answering.get(service)!.ever(endMs - NOTICE_MS, endMs);
        verdicts.expect(
          "relapse",
          hasAnswered,
          endMs,
          `${label} has succeeded, but ${service} is down on ${host.name}`,
        );
      }
    }
  }

  /** A rollout is retained only without a failure. Hosts that have died one by one do not prevent it. */
  #retained(command: Command): void {
    const { world, verdicts } = this;
    const { label, endMs, startMs, summary } = command;
    const hasFailure = command.results.some(({ status }) => status !== "ok");
    if (command.isRetained) {
      return verdicts.expect(
        "retained",
        !hasFailure && summary.startsWith("Done"),
        endMs,
        `${label}: ${summary}`,
      );
    }
    const isPlain = command.askedToStopMs === Infinity &&
      !command.hasSelection;
    const dead = world.hosts.filter(({ troubled }) => troubled.always(startMs - CONFUSION_MS, endMs));
    const live = world.hosts.filter((host) => !dead.includes(host));
    const deaths = dead.map(({ up }) => up.lastEnd(0, startMs) ?? 0);
    const areApart = deaths.every((a, i) =>
      deaths.every((b, j) => i === j || Math.abs(a - b) > TOGETHER_MS + CONFUSION_MS / 2)
    );
    const sawAll = command.host.up.always(Math.min(startMs, ...deaths) - 1, endMs) &&
      isCalm(world, live, Math.min(startMs, ...deaths), endMs);
    if (!isPlain || !summary.startsWith("Done") || !areApart || !sawAll) return;
    verdicts.expect(
      "not-retained",
      !/unreachable members outnumber|out of reach/.test(command.output),
      endMs,
      `${label}: ${summary}`,
    );
  }

  /** A rollout whose version another one has replaced starts and retains nothing. */
  #lostTurn(command: Command, own: readonly LedRun[]): void {
    const replaces = (other: LedRun) =>
      other.command !== command && other.run.name === command.name &&
      own.some(({ host, run }) =>
        host === other.host && run.number < other.run.number && run.payload !== other.run.payload
      );
    const other = this.ledRuns.find((led) => replaces(led) && led.run.startMs < command.endMs);
    if (other === undefined || this.world.cut.ever(command.startMs - CONFUSION_MS, command.endMs)) return;
    const sinceMs = other.run.startMs + GOSSIP_MS;
    // A host that was started in time can have waited in its handler's queue until the very moment of its run.
    const wasQueued = ({ host, run }: LedRun) =>
      host.runs.some(({ startMs, endMs }) =>
        startMs < sinceMs && sinceMs < endMs && Math.abs(run.startMs - endMs) <= GOSSIP_MS
      );
    const late = own.find((led) =>
      led.goMs > sinceMs && !led.host.troubled.ever(command.startMs, led.goMs) && !wasQueued(led)
    );
    const retains = command.isRetained && own.some(({ run }) => run.startMs > sinceMs) ||
      command.isRetained && command.lines.some(({ text, atMs }) => atMs > sinceMs && / ok /.test(text));
    const text = `${command.label} ${late ? `starts ${late.host.name}` : "is retained"} after ${
      nameOf(other)
    }`;
    this.verdicts.expect("lost-turn", late === undefined && !retains, command.endMs, text);
  }

  /** While nothing happens in a calm fleet, no rollout waits with a target that serves nothing. */
  #stall(command: Command, own: readonly LedRun[]): void {
    const { world } = this;
    const endMs = Math.min(command.endMs, command.askedToStopMs, world.nowMs);
    const moments = this.#moments(command.startMs, endMs);
    const pauseMs = STALL_MS + Math.max(...world.rollouts.map((each) => each.durationMs("observe", "10s")));
    for (const [index, fromMs] of moments.entries()) {
      const untilMs = fromMs + pauseMs;
      if (untilMs > (moments[index + 1] ?? endMs) || !this.#isQuiet(fromMs, untilMs)) continue;
      if (command.results.some(({ status, atMs }) => status !== "ok" && atMs <= untilMs)) return;
      const isPending = (host: Host) => !own.some((led) => led.host === host && led.goMs <= untilMs);
      const free = targetsOf(world, command).find((host) =>
        isPending(host) && this.#isFree(host, command, untilMs)
      );
      const text = `${command.label} could have started ${free?.name} for ${pauseMs / 1_000} s`;
      this.verdicts.expect("stall", free === undefined, untilMs, text);
    }
  }

  /** The times at which a rollout or a handler has done something, or a service has changed. */
  #moments(fromMs: number, untilMs: number): number[] {
    const { world } = this;
    const all = [
      ...world.rollouts.flatMap((
        { results, startMs, endMs },
      ) => [startMs, endMs, ...results.map(({ atMs }) => atMs)]),
      ...world.runs.flatMap(({ startMs, endMs, backMs }) => [startMs, endMs, backMs]),
      ...world.hosts.flatMap(({ listed, troubled }) =>
        [troubled, ...listed.values()].flatMap((spans) => spans.changesMs)
      ),
    ];
    return [...new Set(all)].filter((ms) => fromMs <= ms && ms < untilMs).sort((a, b) => a - b);
  }

  /** True if no host is at work or awaited. One that an operator has removed from the cluster is not awaited. */
  #isQuiet(fromMs: number, untilMs: number): boolean {
    const { world } = this;
    const isPruned = ({ name }: Host) =>
      world.commands.some(({ line, exitCode, endMs }) =>
        line === `force-leave -prune ${name}` && exitCode === 0 && endMs <= fromMs + STALL_MS / 2
      );
    const isOpen = ({ host, command, goMs }: LedRun) =>
      goMs <= untilMs && command.endMs > fromMs &&
      !command.results.some(({ member, atMs }) => member === host.name && atMs <= fromMs);
    const hosts = world.hosts.filter((host) => !isPruned(host));
    return isCalm(world, hosts, fromMs, untilMs) &&
      !this.ledRuns.some((led) => hosts.includes(led.host) && isOpen(led)) &&
      hosts.every(({ runs }) => runs.every(({ startMs, backMs }) => startMs > untilMs || backMs <= fromMs));
  }

  /** True if no minimum can keep the host from going. */
  #isFree(host: Host, command: Command, untilMs: number): boolean {
    const handler = handlerOf(host, command.name)!;
    const [written = "auto"] = command.values("min-healthy");
    const servesNothing = servicesOf(host.spec, handler).every((service) =>
      !host.listed.get(service)!.at(untilMs)
    );
    const isUnguarded = written === "0" || written === "auto" && !drains(handler);
    const isLast = host === command.host && handler.restarts !== undefined &&
      targetsOf(this.world, command).length > 1;
    const maySkip = command.has("skip-current") && host.payloads.includes(command.payload) ||
      hasSkipped(host, command.startMs, untilMs);
    return host.up.always(command.startMs - CONFUSION_MS / 4, untilMs) &&
      isCalm(this.world, [host], command.startMs, untilMs) &&
      (servesNothing || isUnguarded) && !isLast && !maySkip;
  }
}

/** True if the agent of the host was leaving the cluster for a reboot, and the summary names it. */
function isNamedAsLeft({ name, leaving }: Host, { startMs, endMs, summary }: Command): boolean {
  return leaving.ever(startMs, endMs) && new RegExp(`Left the cluster: [^.]*\\b${name}\\b`).test(summary);
}
