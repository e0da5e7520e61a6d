/**
 * One run of the reboot campaign. Hosts stop and return in a random order. Two minutes after the last host and its
 * network are back, every host must list exactly the hosts that were not removed. The run depends only on its seed.
 */
import type { Random } from "../../../lib/base/ports.ts";
import { shuffle } from "../../../lib/base/sampling.ts";
import type { Machine } from "../doctor/machine.ts";
import { Site, type SiteKind } from "./site.ts";

/** All hosts and networks return within one of these periods. */
const RETURN_WINDOWS_MS = [30_000, 120_000, 600_000];
const STOP_WINDOWS_MS = [1_000, 20_000, 90_000];
const STOPPING_SHARES = [0.1, 0.5, 1];
/** A clean shutdown is over after this time. */
const DOWN_MS = 5_000;
const DEADLINE_MS = 120_000;
/** The agents' promises continue this often. */
const STEP_MS = 1_000;

/** The kinds of cluster that the campaign can run. */
export const SITE_KINDS: Readonly<Record<string, SiteKind>> = {
  "init": {},
  "no-key": { isEncrypted: false },
  "start-join": { joinOption: "start_join" },
  "no-key-start-join": { isEncrypted: false, joinOption: "start_join" },
};

export interface RebootOutcome {
  readonly story: readonly string[];
  /** One line for each host whose member list is wrong at the deadline. */
  readonly breaches: readonly string[];
}

export async function runReboots(seed: number, kind: SiteKind): Promise<RebootOutcome> {
  const site = new Site(seed, 2 + seed % 6, kind);
  const outage = new Outage(site);
  const hosts = await outage.setUp();
  await site.run(outage.schedule(hosts) + DEADLINE_MS, STEP_MS);
  const expected = hosts.map(({ name }) => name).sort().join(" ");
  const wrong = hosts.filter((host) => site.aliveAt(host) !== expected);
  return {
    story: outage.story,
    breaches: wrong.map((host) => `${host.name} lists ${site.aliveAt(host)}, not ${expected}`),
  };
}

class Outage {
  readonly story: string[] = [];
  readonly #site: Site;
  readonly #random: Random;
  #lastMs = 0;

  constructor(site: Site) {
    this.#site = site;
    this.#random = site.random("outage");
  }

  /** Forms the cluster, and sometimes removes a host again. @returns the remaining hosts. */
  async setUp(): Promise<readonly Machine[]> {
    const { members } = this.#site;
    // A host joins with the first host's original secret, or with one that any member printed later.
    const seeds = await this.#site.init((earlier) => {
      if (this.#oneIn(2)) return earlier.slice(0, 1);
      shuffle(earlier, this.#random);
      return earlier;
    });
    for (const [{ name }, hosts] of seeds) {
      this.story.push(`${name} has ${this.#site.joinOption} [${hosts.map(({ name }) => name)}]`);
    }
    return members.length > 2 && this.#oneIn(3) ? await this.#remove(this.#pick(members), seeds) : members;
  }

  /** Schedules the stops and returns. @returns the time until the last of them. */
  schedule(hosts: readonly Machine[]): number {
    const stopsMs = this.#pick(STOP_WINDOWS_MS);
    const returnsMs = this.#pick(RETURN_WINDOWS_MS);
    // In a rolling reboot, some hosts are back before others stop.
    const firstReturnMs = this.#oneIn(2) ? 0 : stopsMs;
    const endMs = Math.max(firstReturnMs + returnsMs, stopsMs + 4 * DOWN_MS);
    const isSwitchLost = this.#oneIn(5);
    // The first host always stops, because it is the one without join addresses.
    const share = this.#pick(STOPPING_SHARES);
    for (const host of hosts.filter((_, index) => index === 0 || this.#random.uniform() < share)) {
      if (isSwitchLost) this.#at(0, `${host.name} loses its network`, () => this.#site.unplug(host));
      let stopMs = this.#between(0, stopsMs);
      if (this.#oneIn(3)) {
        const againMs = this.#between(Math.max(firstReturnMs, stopMs) + 2 * DOWN_MS, endMs - DOWN_MS);
        this.#reboot(host, stopMs, firstReturnMs, againMs - 2 * STEP_MS);
        stopMs = againMs;
      }
      this.#reboot(host, stopMs, firstReturnMs, endMs);
    }
    return this.#lastMs;
  }

  /** Stops a host at `stopMs`. The host and its network return between `fromMs` and `untilMs`. */
  #reboot(host: Machine, stopMs: number, fromMs: number, untilMs: number): void {
    const site = this.#site;
    if (this.#oneIn(2)) this.#at(stopMs, `${host.name} shuts down`, () => site.shutDown(host));
    else this.#at(stopMs, `${host.name} loses power`, () => site.cutPower(host));
    const bootMs = this.#between(Math.max(fromMs, stopMs + DOWN_MS), untilMs);
    const networkMs = this.#oneIn(2) ? bootMs : this.#between(bootMs, untilMs);
    this.#at(networkMs, `${host.name} has its network`, () => site.plugIn(host));
    this.#at(bootMs, `${host.name} boots`, () => site.start(host));
  }

  /** Follows "Remove a host for good" in remove-host.md. @returns the remaining hosts. */
  async #remove(host: Machine, seeds: ReadonlyMap<Machine, Machine[]>): Promise<Machine[]> {
    const site = this.#site;
    const rest = site.members.filter((other) => other !== host);
    if (this.#oneIn(2)) site.shutDown(host);
    else site.cutPower(host);
    await site.run(30_000, STEP_MS);
    this.#pick(rest).agent.serf.forceLeave(host.name, true, () => {});
    this.story.push(`${host.name} is removed`);
    for (const other of rest.filter((other) => seeds.get(other)!.includes(host))) {
      // Hosts that name each other in `start_join` could never start after an outage.
      const choices = site.joinOption === "start_join"
        ? rest.slice(0, 1)
        : rest.filter((each) => each !== other);
      const successor = this.#pick(choices);
      this.story.push(`${other.name} joins ${successor.name} instead`);
      await site.run(DOWN_MS, STEP_MS);
      site.restart(other, {
        [site.joinOption]: seeds.get(other)!.map((seed) => (seed === host ? successor : seed).host),
      });
    }
    await site.run(40_000, STEP_MS);
    // The removed host runs a new agent with the same name and key, which would join if any member contacted it.
    host.disks.clear();
    site.boot(host, { [site.joinOption]: [] });
    return rest;
  }

  #at(delayMs: number, text: string, action: () => void): void {
    this.#lastMs = Math.max(this.#lastMs, delayMs);
    this.#site.later(delayMs, () => {
      this.story.push(`${(delayMs / 1_000).toFixed(1)} s: ${text}`);
      action();
    });
  }

  #between(fromMs: number, untilMs: number): number {
    return fromMs + this.#random.uniform() * (untilMs - fromMs);
  }

  #oneIn(count: number): boolean {
    return this.#random.below(count) === 0;
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)]!;
  }
}
