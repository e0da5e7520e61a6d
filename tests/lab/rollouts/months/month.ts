/**
 * One month in the life of a team that deploys as the manual describes. The random choices never depend on the product's
 * answers, so every version of the program plays the same month for a given seed.
 */
import { Dice } from "../dice.ts";
import { GOOD, type Release } from "../world/application.ts";
import type { Host } from "../world/host.ts";
import { fullRollouts, Referee, type Verdict, type Version, type Wish } from "./referee.ts";
import { type Mishap, NAME, Site, type SiteOptions, zoneOf, ZONES } from "./site.ts";

const WORKING_DAYS = 21;

/** The first team uses the SSH job from 2.0.0's deploy.md. Each of the others differs from it in one or two ways. */
const CI = {
  sendsFiles: true,
  autoRollback: true,
  autoscales: false,
  deploysByZone: false,
  keepsFiles: true,
  hasZoneSecrets: false,
};
const TEAMS = [
  CI,
  { ...CI, autoscales: true },
  { ...CI, sendsFiles: false },
  { ...CI, autoRollback: false },
  { ...CI, deploysByZone: true },
  { ...CI, keepsFiles: false, hasZoneSecrets: true },
  { ...CI, keepsFiles: false, hasZoneSecrets: true, autoscales: true },
  { ...CI, keepsFiles: false },
];

/** The zones serve the same traffic, so these teams let a host in another zone count as the spare. */
function zoneFlags(zone: string): string {
  return `-tag=zone=^${zone}$ -min-healthy=1`;
}

export interface MonthResult {
  readonly seed: number;
  readonly verdicts: readonly Verdict[];
  readonly unwanted: readonly string[];
  readonly crashes: readonly string[];
}

export class Month {
  readonly #seed: number;
  readonly #team: typeof CI;
  readonly #dice: Dice;
  readonly #site: Site;
  readonly #referee: Referee;
  /** What the team wants all hosts to run. */
  #current: Version;
  #builds = 0;
  #secrets = 1;

  constructor(seed: number, options: SiteOptions) {
    this.#seed = seed;
    const team = TEAMS[seed % TEAMS.length]!;
    // On the last release, every team needs -keep-files.
    this.#team = { ...team, keepsFiles: team.keepsFiles || options.executable !== undefined };
    this.#dice = new Dice(seed, "month");
    this.#site = new Site(seed, this.#dice, this.#team.sendsFiles, options);
    this.#referee = new Referee(this.#site, options.log);
    const zoneEnvs = team.hasZoneSecrets
      ? Object.fromEntries(ZONES.map((zone) => [zone, `${zone}1`]))
      : undefined;
    this.#current = { payload: "", env: team.sendsFiles ? "e1" : undefined, zoneEnvs };
  }

  async play(days = WORKING_DAYS): Promise<MonthResult> {
    await this.#site.start();
    const first = this.#build();
    const lines = fullRollouts(first);
    for (const [index, line] of lines.slice(0, -1).entries()) {
      await this.#referee.run({ line, goal: first, hosts: this.#hostsIn(ZONES[index]!) });
    }
    await this.#moveTo(first, lines.at(-1)!);
    for (let day = 0; day < days; day++) {
      await this.#site.beginDay();
      for (let tasks = this.#dice.pick([1, 2, 3]); tasks > 0; tasks--) {
        const before = this.#current;
        await this.#doTask();
        if (this.#current.payload !== before.payload && this.#dice.percent(8)) await this.#regret(before);
      }
    }
    const { verdicts, unwanted } = this.#referee;
    return { seed: this.#seed, verdicts, unwanted, crashes: this.#site.world.crashes };
  }

  async #doTask(): Promise<void> {
    const files = Number(this.#team.sendsFiles);
    const failures = { brokenBuild: 7, unhealthy: 5, flakyHost: 3, cancelled: 2 };
    const retag = this.#team.hasZoneSecrets ? 3 : 0;
    switch (
      this.#dice.weighted({
        release: 68,
        canary: 8,
        secret: 4 * files,
        restart: 3 * files,
        retag,
        ...failures,
      })
    ) {
      case "release":
        return await this.#ship();
      case "canary":
        return await this.#tryCanary();
      case "secret":
        return await this.#rotateSecret();
      case "restart":
        return await this.#moveTo(
          this.#current,
          `rollout ${this.#keepFlag} ${NAME} ${this.#current.payload}`,
        );
      case "retag":
        return await this.#moveHost();
      case "brokenBuild":
        return await this.#failJob(this.#build(), { buildFails: true });
      case "unhealthy":
        return await this.#shipUnhealthy();
      case "flakyHost": {
        const version = this.#build();
        await this.#failJob(version, { failingRun: this.#dice.below(2) });
        return await this.#ship(version);
      }
      case "cancelled":
        await this.#failJob(this.#build(), { isCancelled: true });
        return await this.#ship();
    }
  }

  async #ship(version = this.#build()): Promise<void> {
    if (!this.#team.deploysByZone) return await this.#moveTo(version, this.#job(version));
    for (const zone of ZONES) {
      const hosts = this.#hostsIn(zone);
      const line = this.#rollout(version, `${zoneFlags(zone)} -auto-rollback`);
      if (hosts.length > 0) await this.#run({ line, goal: version, hosts });
    }
    await this.#promote(version);
  }

  async #shipUnhealthy(): Promise<void> {
    await this.#failJob(this.#build({ crashMs: 0 }), {});
    if (this.#team.autoRollback) return;
    await (this.#dice.percent(60) ? this.#moveTo(this.#current, `rollback ${NAME}`) : this.#ship());
  }

  #failJob(failing: Version, mishap: Mishap): Promise<void> {
    const isUndone = mishap.buildFails || this.#team.autoRollback && !mishap.isCancelled;
    return this.#run({
      line: this.#job(failing),
      goal: isUndone ? this.#current : undefined,
      failing,
      mishap,
    });
  }

  /** @param canary a host that keeps its own payload, which is promoted afterwards. */
  async #rotateSecret(canary?: Version["canary"]): Promise<void> {
    const current = this.#current;
    const { payload, zoneEnvs } = current;
    const zone = zoneEnvs && (canary ? zoneOf(canary.host) : this.#dice.pick(ZONES));
    const flags = zone ? `-auto-rollback ${zoneFlags(zone)}` : this.#releaseFlags;
    const lineFor = (env: string, running = payload) =>
      `rollout ${flags} ${this.#keepFlag} .env=${env} ${NAME} ${running}`;
    const withSecret = (env: string) =>
      zone ? { ...current, zoneEnvs: { ...zoneEnvs, [zone]: env } } : { ...current, env };
    const env = `e${++this.#secrets}`;
    if (this.#dice.percent(15) && canary === undefined) {
      const [failing, line] = [withSecret(`${env}-typo`), lineFor(`${env}-typo`)];
      const goal = this.#team.autoRollback ? current : undefined;
      await this.#run({ line, goal, failing, mishap: { failingRun: 0 } });
    }
    this.#current = withSecret(env);
    await this.#run({ line: lineFor(env), goal: { ...this.#current, ...canary && { canary } } });
    if (canary === undefined) return;
    await this.#promote({ ...this.#current, payload: canary.payload });
    // The refusal says to send it again, because its commands use -node, which covers no later host.
    await this.#moveTo(this.#current, lineFor(env, canary.payload));
  }

  /** The next rollout gives the host the secret of its new zone. */
  async #moveHost(): Promise<void> {
    const [host] = this.#site.spareHosts(true);
    if (host === undefined) return;
    await this.#site.moveToOtherZone(host);
    await this.#moveTo(
      this.#current,
      `rollout -skip-current ${this.#keepFlag} ${NAME} ${this.#current.payload}`,
    );
  }

  async #tryCanary(): Promise<void> {
    const dice = this.#dice;
    const host = this.#site.canary = this.#site.live[0]!;
    const node = `-node=${host.name}`;
    const versions = Array.from({ length: dice.percent(20) ? 2 : 1 }, () => this.#build());
    for (const goal of versions) await this.#run({ line: this.#rollout(goal, node), goal, hosts: [host] });
    const end = dice.weighted({
      promoted: 60,
      abandoned: 22,
      overtaken: 15,
      secret: this.#team.sendsFiles ? 3 : 0,
    });
    if (end === "promoted") await this.#promote(versions.at(-1)!);
    if (end === "overtaken") await this.#ship();
    if (end === "secret") await this.#rotateSecret({ host, payload: versions.at(-1)!.payload });
    if (end === "abandoned") {
      const words = versions.length > 1
        ? `${NAME} ${this.#current.payload}`
        : dice.pick([NAME, `${node} ${NAME}`]);
      await this.#moveTo(this.#current, `rollback ${words}`);
    }
    this.#site.canary = undefined;
  }

  /** The current version passes its health checks, but users complain. Other things can happen before the rollback. */
  async #regret(good: Version): Promise<void> {
    const first = this.#dice.weighted({
      nothing: 55,
      brokenBuild: 7,
      unhealthyFix: this.#team.autoRollback ? 7 : 0,
      oneRelease: 18,
      twoReleases: 7,
      secret: this.#team.sendsFiles ? 3 : 0,
      trialOnOneHost: 3,
    });
    const bad = this.#current;
    if (first === "brokenBuild") await this.#failJob(this.#build(), { buildFails: true });
    if (first === "unhealthyFix") await this.#shipUnhealthy();
    if (first === "oneRelease" || first === "twoReleases") await this.#ship();
    if (first === "twoReleases") await this.#ship();
    if (first === "secret") await this.#rotateSecret();
    if (first === "trialOnOneHost") {
      const host = this.#site.live.at(-1)!;
      await this.#run({ line: `rollback -node=${host.name} ${NAME}`, goal: good, hosts: [host] });
    }
    const isNamed = this.#current !== bad || this.#dice.percent(25);
    // The team wants the old code, but not a secret that it has replaced.
    await this.#moveTo(
      { ...this.#current, payload: good.payload },
      isNamed ? `rollback ${NAME} ${good.payload}` : `rollback ${NAME}`,
    );
  }

  #promote(version: Version): Promise<void> {
    return this.#moveTo(version, this.#rollout(version, "-skip-current -retain"));
  }

  #moveTo(goal: Version, line: string): Promise<void> {
    this.#current = goal;
    return this.#run({ line, goal });
  }

  async #run(wish: Wish): Promise<void> {
    await this.#referee.run(wish);
    await this.#site.churn(this.#team.autoscales, this.#team.hasZoneSecrets);
    this.#referee.judgeCatchUps();
  }

  #build(flaws: Partial<Release> = {}): Version {
    const payload = `v${++this.#builds}`;
    this.#site.world.releases.set(payload, { ...GOOD, runMs: 100, startMs: 0, ...flaws });
    return { ...this.#current, payload };
  }

  #hostsIn(zone: string): Host[] {
    return this.#site.live.filter((host) => zoneOf(host) === zone);
  }

  get #keepFlag(): string {
    return this.#team.keepsFiles ? "-keep-files" : "";
  }

  get #releaseFlags(): string {
    return this.#team.autoRollback ? "-retain -auto-rollback" : "-retain";
  }

  /** In deploy.md, the first CI job has `-skip-current`, and the SSH job does not. */
  #job(version: Version): string {
    const skipsCurrent = !this.#team.sendsFiles || this.#seed % 2 === 1;
    return this.#rollout(version, this.#releaseFlags + (skipsCurrent ? " -skip-current" : ""));
  }

  #rollout({ payload }: Version, flags: string): string {
    return `rollout ${flags}${
      this.#team.sendsFiles ? ` ${this.#keepFlag} app=${payload}` : ""
    } ${NAME} ${payload}`;
  }
}
