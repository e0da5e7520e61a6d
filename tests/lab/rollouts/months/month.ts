/**
 * One month in the life of a team that deploys as the manual describes. The random choices never depend on the product's
 * answers, so every version of the program plays the same month for a given seed.
 */
import { Dice } from "../dice.ts";
import { GOOD, type Release } from "../world/application.ts";
import { fullRollout, Referee, type Verdict, type Version, type Wish } from "./referee.ts";
import { type Mishap, NAME, Site, type SiteOptions, ZONES } from "./site.ts";

const WORKING_DAYS = 21;

/** The first team uses the SSH job from deploy.md. Each of the others differs from it in one way. */
const CI = { sendsFiles: true, autoRollback: true, autoscales: false, deploysByZone: false };
const TEAMS = [
  CI,
  { ...CI, autoscales: true },
  { ...CI, sendsFiles: false },
  { ...CI, autoRollback: false },
  { ...CI, deploysByZone: true },
];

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
    this.#team = TEAMS[seed % TEAMS.length]!;
    this.#dice = new Dice(seed, "month");
    this.#site = new Site(seed, this.#dice, this.#team.sendsFiles, options);
    this.#referee = new Referee(this.#site, options.log);
    this.#current = { payload: "", env: this.#team.sendsFiles ? "e1" : undefined };
  }

  async play(days = WORKING_DAYS): Promise<MonthResult> {
    await this.#site.start();
    const first = this.#build();
    await this.#moveTo(first, fullRollout(first));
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
    switch (
      this.#dice.weighted({ release: 68, canary: 8, secret: 4 * files, restart: 3 * files, ...failures })
    ) {
      case "release":
        return await this.#ship();
      case "canary":
        return await this.#tryCanary();
      case "secret":
        return await this.#rotateSecret();
      case "restart":
        return await this.#moveTo(this.#current, `rollout -keep-files ${NAME} ${this.#current.payload}`);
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
      const hosts = this.#site.live.filter(({ spec }) => spec.tags!["zone"] === zone);
      const line = this.#rollout(version, `-tag=zone=^${zone}$ -auto-rollback`);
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

  async #rotateSecret(): Promise<void> {
    const { payload } = this.#current;
    const lineFor = (env: string) =>
      `rollout ${this.#releaseFlags} -keep-files env=${env} ${NAME} ${payload}`;
    const env = `e${++this.#secrets}`;
    if (this.#dice.percent(15)) {
      const failing = { payload, env: `${env}-typo` };
      const goal = this.#team.autoRollback && this.#site.canary === undefined ? this.#current : undefined;
      await this.#run({ line: lineFor(failing.env), goal, failing, mishap: { failingRun: 0 } });
    }
    await this.#moveTo({ payload, env }, lineFor(env));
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
    if (end === "secret") await this.#rotateSecret();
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
      { ...good, env: this.#current.env },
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
    await this.#site.churn(this.#team.autoscales);
    this.#referee.judgeCatchUps();
  }

  #build(flaws: Partial<Release> = {}): Version {
    const payload = `v${++this.#builds}`;
    this.#site.world.releases.set(payload, { ...GOOD, runMs: 100, startMs: 0, ...flaws });
    return { payload, env: this.#current.env };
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
    return `rollout ${flags}${this.#team.sendsFiles ? ` -keep-files app=${payload}` : ""} ${NAME} ${payload}`;
  }
}
