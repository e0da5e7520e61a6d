/** Runs a team's commands, and compares what the hosts really installed with what the team wanted. */
import { adviceIn, hasAdvice } from "../secrets/site.ts";
import type { Host } from "../world/host.ts";
import { installedBy, type Mishap, NAME, type Reply, servedBy, type Site, zoneOf } from "./site.ts";

/** The members hear of a result in the first time, and a host that is behind catches up in the second. */
const SETTLE_MS = 400;
const CATCH_UP_MS = 12_000;

/** The code of a version is the same text as its payload. `env` is undefined for a team that sends no files. */
export interface Version {
  readonly payload: string;
  readonly env: string | undefined;
  /** The secret of each zone, if they differ. It replaces `env`. */
  readonly zoneEnvs?: Readonly<Record<string, string>> | undefined;
  /** A host that has another payload. */
  readonly canary?: { readonly host: Host; readonly payload: string };
}

export interface Wish {
  /** The command, without `serf`. */
  readonly line: string;
  /** What the hosts must serve afterwards; undefined if the command is left unfinished. */
  readonly goal: Version | undefined;
  /** The hosts that the goal is for. Without this, it is for all, and must be retained too. */
  readonly hosts?: readonly Host[];
  /** The version that the command sends, if that is bound to fail. */
  readonly failing?: Version;
  readonly mishap?: Mishap;
}

export interface Verdict {
  readonly line: string;
  /** `idle`: it found nothing to do, although the goal was not reached. `wrong`: any other surprise. */
  readonly result: "right" | "refused" | "idle" | "wrong";
  /** The last line of its output. */
  readonly message: string;
  /** Whether the command that it suggested reached the goal; undefined if none was pasted. */
  readonly didPasteHelp: boolean | undefined;
}

export class Referee {
  readonly verdicts: Verdict[] = [];
  /** The runs, including catch-ups, that installed a version which the team did not want on that host. */
  readonly unwanted: string[] = [];
  readonly #site: Site;
  readonly #log: ((line: string) => void) | undefined;
  /** The last version that was wanted on all hosts, and those that single hosts should have instead. */
  #common: Version | undefined;
  readonly #own = new Map<Host, Version>();
  /** A version that has reached all live hosts zone by zone, and so replaces the retained one. */
  #everywhere: Version | undefined;
  #judgedRuns = 0;

  constructor(site: Site, log?: (line: string) => void) {
    this.#site = site;
    this.#log = log;
  }

  /** If the command misses its goal, this gets the hosts there anyway, so that the month can go on. */
  async run(wish: Wish): Promise<void> {
    const { line, goal, hosts, failing, mishap } = wish;
    const reply = await this.#type(line, mishap);
    const isReached = await this.#isReached(wish);
    const didPasteHelp = isReached ? undefined : await this.#paste(reply, wish);
    if (!isReached && !didPasteHelp && hosts === undefined) {
      for (const line of fullRollouts(goal!)) await this.#type(line);
    }
    this.verdicts.push({
      line,
      result: resultOf(wish, reply, isReached),
      message: reply.output.at(-1)!,
      didPasteHelp,
    });
    // After a failure, each host may also return to what it should have had before.
    this.#judgeRuns((host) =>
      failing
        ? [failing, goal, this.#own.get(host) ?? this.#common]
        : [hosts?.includes(host) === false ? this.#common : goal]
    );
    if (goal === undefined) return;
    hosts?.forEach((host) => this.#own.set(host, goal));
    this.#everywhere = this.#site.live.every((host) => this.#own.get(host) === goal) ? goal : undefined;
    if (hosts !== undefined) return;
    this.#common = goal;
    this.#own.clear();
  }

  /** Judges what the hosts installed by themselves since the last command. */
  judgeCatchUps(): void {
    this.#judgeRuns(() => [this.#common, this.#everywhere]);
  }

  #judgeRuns(wantedOn: (host: Host) => (Version | undefined)[]): void {
    const { runs } = this.#site.world;
    for (const run of runs.slice(this.#judgedRuns)) {
      if (wantedOn(run.host).some((version) => version && textOf(version, run.host) === installedBy(run))) {
        continue;
      }
      this.unwanted.push(`${run.host.name} got ${installedBy(run)} at command ${this.verdicts.length}`);
    }
    this.#judgedRuns = runs.length;
  }

  async #paste(reply: Reply, wish: Wish): Promise<boolean | undefined> {
    const output = reply.output.join("\n");
    if (!hasAdvice(output)) return undefined;
    for (const words of adviceIn(output)) await this.#type(words.join(" "));
    return await this.#isReached(wish);
  }

  async #isReached({ goal, hosts }: Wish): Promise<boolean> {
    const { world, live } = this.#site;
    await world.pass(SETTLE_MS);
    if (goal === undefined) return true;
    const endMs = world.nowMs + CATCH_UP_MS;
    const isServed = () => (hosts ?? live).every((host) => servedBy(host) === textOf(goal, host));
    await world.reach(() => isServed() || world.nowMs > endMs);
    return isServed() &&
      (hosts !== undefined || (await this.#site.type(`retained ${NAME}`)).output[0] === goal.payload);
  }

  async #type(line: string, mishap?: Mishap): Promise<Reply> {
    const reply = await this.#site.type(line, mishap);
    const hosts = this.#site.live.map((host) => `${host.name} ${servedBy(host)}`).join(", ");
    this.#log?.(`$ serf ${line}\n  ${reply.output.at(-1)}\n  exit ${reply.exitCode}; ${hosts}`);
    return reply;
  }
}

/** The commands that send a version with all its files. */
export function fullRollouts({ payload, env, zoneEnvs }: Version): string[] {
  const line = (flags: string, env: string | undefined) =>
    `rollout ${flags} ${env === undefined ? "" : `app=${payload} .env=${env}`} ${NAME} ${payload}`;
  if (zoneEnvs === undefined) return [line("-retain", env)];
  const zones = Object.entries(zoneEnvs).map(([zone, env]) => line(`-tag=zone=^${zone}$`, env));
  return [...zones, line("-retain -skip-current", undefined)];
}

function textOf({ env, zoneEnvs, canary, ...version }: Version, host: Host): string {
  const { payload } = canary?.host === host ? canary : version;
  return env === undefined ? payload : `${payload}(${payload},${zoneEnvs?.[zoneOf(host)] ?? env})`;
}

function resultOf(
  { failing }: Wish,
  { exitCode, hasRun, output }: Reply,
  isReached: boolean,
): Verdict["result"] {
  if (exitCode === 1 && !hasRun && !output.some((line) => line.includes("FAILED"))) return "refused";
  if (!isReached) return hasRun ? "wrong" : "idle";
  return exitCode === 1 && failing === undefined ? "wrong" : "right";
}
