/** A team's hosts during one month: what they run, and how they come and go between commands. */
import type { Dice } from "../dice.ts";
import type { Host, Run } from "../world/host.ts";
import { type HandlerSpec, type HostSpec, PREPARATION, WEB } from "../world/host_spec.ts";
import { type Executable, Program } from "../world/program.ts";
import { World } from "../world/world.ts";

export const NAME = "shop";
export const ZONES = ["a", "b"];

const HOSTS = { least: 3, most: 5, ever: 40 };
/** The times that the agents need to start, a host to catch up, and the members to notice a crash or hear gossip. */
const START_MS = 3_000;
const BOOT_MS = 9_000;
const DETECTION_MS = 20_000;
const GOSSIP_MS = 500;

export interface SiteOptions {
  /** The agents' `files_versions_kept`; undefined for the default. */
  readonly versionsKept?: number | undefined;
  /** A released version to run instead of the current code. */
  readonly executable?: Executable | undefined;
  readonly log?: ((line: string) => void) | undefined;
}

/** What goes wrong during one command. */
export interface Mishap {
  readonly buildFails?: boolean;
  /** The index of the command's run that fails. */
  readonly failingRun?: number;
  readonly isCancelled?: boolean;
}

export interface Reply {
  readonly exitCode: number | undefined;
  readonly output: readonly string[];
  readonly hasRun: boolean;
}

export class Site {
  readonly world: World;
  live: Host[];
  /** While a host is the canary, it stays up. */
  canary: Host | undefined;
  readonly #dice: Dice;
  readonly #log: SiteOptions["log"];
  readonly #unused: Host[];
  #rebooting: Host | undefined;
  /** The hosts that went away for good, yesterday and today. */
  #gone: [Host[], Host[]] = [[], []];

  constructor(seed: number, dice: Dice, takesFiles: boolean, { versionsKept, executable, log }: SiteOptions) {
    const size = HOSTS.least + dice.below(HOSTS.most - HOSTS.least + 1);
    this.world = new World(specsOf(size, takesFiles, versionsKept), seed);
    this.live = this.world.hosts.slice(1, 1 + size);
    this.#unused = this.world.hosts.slice(1 + size);
    this.#dice = dice;
    this.#log = log;
    if (executable !== undefined) this.world.hosts.forEach((host) => host.installOld(executable));
  }

  async start(): Promise<void> {
    await this.world.start(START_MS);
  }

  /** Runs a command on the leader. A word such as `app=v2` stands for `-file` with that name and content. */
  async type(line: string, mishap: Mishap = {}): Promise<Reply> {
    const { world } = this;
    const [output, runCount] = [[] as string[], world.runs.length];
    const hasRun = () => world.runs.length > runCount;
    let exitCode: number | undefined;
    this.#arrange(mishap);
    const program = new Program(world.hosts[0]!, this.#argsOf(line), (text) => output.push(text));
    void program.ended.then((code) => exitCode = code ?? -1);
    if (mishap.isCancelled) {
      await world.reach(() => exitCode !== undefined || hasRun());
      program.signal("SIGINT");
    }
    await world.reach(() => exitCode !== undefined);
    if (program.crash !== undefined) throw program.crash;
    this.#arrange({});
    return { exitCode, output, hasRun: hasRun() };
  }

  /** Members forget a host a day after it has gone. Simulating all that time would take too long. */
  async beginDay(): Promise<void> {
    const [forgotten, remembered] = this.#gone;
    this.#gone = [remembered, []];
    for (const host of forgotten) await this.#prune(host);
  }

  /** The hosts that may go away. If each zone has its own secret, its last host stays, because it has the only copy. */
  spareHosts(hasZoneSecrets: boolean): Host[] {
    const isLast = (host: Host) =>
      this.live.every((other) => other === host || zoneOf(other) !== zoneOf(host));
    return this.live.filter((host) => host !== this.canary && !(hasZoneSecrets && isLast(host)));
  }

  async moveToOtherZone(host: Host): Promise<void> {
    const zone = ZONES.find((each) => each !== zoneOf(host))!;
    this.#log?.(`${host.name} moves to zone ${zone}`);
    host.reconfigure({ tags: { zone } });
    await this.world.pass(START_MS);
  }

  /** Lets something happen to the hosts, or more often nothing. */
  async churn(autoscales: boolean, hasZoneSecrets: boolean): Promise<void> {
    const dice = this.#dice;
    if (this.#rebooting !== undefined && dice.percent(60)) {
      await this.#boot(this.#rebooting);
      this.#rebooting = undefined;
    }
    const free = this.spareHosts(hasZoneSecrets);
    if (free.length === 0) return;
    const host = dice.pick(free);
    const canShrink = this.live.length > HOSTS.least;
    const canGrow = this.live.length + Number(this.#rebooting !== undefined) < HOSTS.most;
    const scale = autoscales ? 35 : 0;
    switch (dice.weighted({ calm: 100, reboot: 4, replace: 1, rebuild: 0.5, remove: 0.5, add: 0.5, scale })) {
      case "reboot":
        if (this.#rebooting !== undefined) return;
        this.#rebooting = host;
        return await this.#stop(host, dice.percent(30) ? "dies" : "leaves");
      case "rebuild":
        await this.#stop(host, "dies");
        host.rebuild();
        return await this.#boot(host);
      case "replace":
        await this.#retire(host, "dies");
        return await this.#addHost();
      case "remove":
        if (!canShrink) return;
        await this.#stop(host, "leaves");
        return await this.#prune(host);
      case "add":
        return canGrow ? await this.#addHost() : undefined;
      case "scale":
        if (canGrow && (!canShrink || dice.oneIn(2))) return await this.#addHost();
        if (canShrink) await this.#retire(free[0]!, "leaves");
    }
  }

  #arrange({ buildFails, failingRun }: Mishap): void {
    let runs = 0;
    for (const host of this.world.hosts) {
      host.canPrepare = () => !buildFails;
      host.beforeRun = () => {
        host.handlerFault = runs++ === failingRun ? "fails" : undefined;
        if (host.handlerFault !== undefined) host.application.stop();
      };
    }
  }

  #argsOf(line: string): string[] {
    const args = line.split(/ +/).filter(Boolean).map((word) => {
      const [, file, content] = /^(app|\.env)=(.*)/.exec(word) ?? [];
      if (file === undefined) return word;
      this.world.hosts[0]!.largeFiles.inputs.set(file, new TextEncoder().encode(content));
      return `-file=${file}`;
    });
    return line.startsWith("roll") ? args.toSpliced(1, 0, "-observe=0s", "-wait=30s") : args;
  }

  async #addHost(): Promise<void> {
    const host = this.#unused.shift();
    if (host !== undefined) await this.#boot(host);
  }

  async #boot(host: Host): Promise<void> {
    host.start();
    this.live.push(host);
    await this.world.pass(BOOT_MS);
    this.#log?.(`${host.name} starts, and serves ${servedBy(host)}`);
  }

  async #retire(host: Host, how: "dies" | "leaves"): Promise<void> {
    this.#gone[1].push(host);
    await this.#stop(host, how);
  }

  async #stop(host: Host, how: "dies" | "leaves"): Promise<void> {
    this.#log?.(`${host.name} ${how}`);
    this.live = this.live.filter((each) => each !== host);
    if (how === "dies") host.cutPower();
    else host.leave();
    await this.world.reach(() => !host.isUp);
    await this.world.pass(how === "dies" ? DETECTION_MS : GOSSIP_MS);
  }

  async #prune({ name }: Host): Promise<void> {
    await this.type(`force-leave -prune ${name}`);
    await this.world.pass(GOSSIP_MS);
  }
}

export function zoneOf({ spec }: Host): string {
  return spec.tags!["zone"]!;
}

/** What a handler received, such as `v2`, or `v2(v2,e1)` with the contents of the code and the secret. */
export function installedBy({ payload, files }: Run): string {
  const contents = ["app", ".env"].map((name) => new TextDecoder().decode(files?.get(name)));
  return files === undefined ? payload : `${payload}(${contents})`;
}

export function servedBy({ runs, builtMs, application }: Host): string {
  const run = runs.findLast(({ startMs }) => startMs >= builtMs);
  return run?.outcome === "ok" && application.copies[0]!.answers ? installedBy(run) : "nothing";
}

/** The leader, which has no handler, and every host that may ever join. */
function specsOf(size: number, files: boolean, versionsKept: number | undefined): HostSpec[] {
  const options = {
    probe_interval: "2s",
    log_level: "warn",
    dns_addr: undefined,
    files_versions_kept: versionsKept,
  };
  const handler: HandlerSpec = {
    command: "deploy",
    events: [`user:${NAME}`],
    retained: true,
    files,
    prepare: PREPARATION,
    drain: "100ms",
    check_timeout: "2s",
    retries: 10,
  };
  const hosts = Array.from({ length: HOSTS.ever }, (_, index) => ({
    name: `w${index + 1}`,
    copies: [WEB],
    handlers: [handler],
    tags: { zone: ZONES[index % ZONES.length]! },
    isLate: index >= size,
    options: { ...options, retry_join: ["10.1.0.1"] },
    checkOptions: { interval: "1s", threshold: 1 },
  }));
  return [{ name: "lb", copies: [], handlers: [], options: { ...options, retry_join: [] } }, ...hosts];
}
