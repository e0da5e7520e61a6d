/**
 * Plays sequences about versions and secrets on simulated agents. A sequence is a list of steps, separated by `;`:
 *
 * - `hosts p1 p2 s1`: the first hosts. A name that begins with `s` is in group S, with `t` in T, and any other in P.
 * - `v2 app=a2 env=E1`: a rollout of payload `v2`. `NAME=CONTENT` is a `-file`, and `env` stands for `.env`.
 * - `rb`, `rb v1`, `rb v1@a1`: a rollback. A build is identified by the content of one of its files.
 * - `ev v1`: an event. `appenv p1 E2`: `serf app env` on `p1`. `restart`: `serf app restart`.
 * - `down p1`, `up p1` (which also adds a new host), `lose p1` (an empty disk), `retag s1 P`, `prune p1`.
 * - `handler nokey`: no `secrets` key. `handler key` lists the file `key`, and `handler signed` requires `serf.sig`.
 * - `paste`: runs the commands that the last command suggested. `serf rollback shop`: runs one such command.
 * - `upgrade p1 p2`, `downgrade p1`: changes the agents' version. Without names, on all hosts and the leader.
 *
 * Options: `@P` (a tag), `@shop` (a tag of all hosts), `@p1,p2` (`-node`), the keys of {@linkcode FLAGS}, `drop=NAME`,
 * `sig=a1+E1` (signs the payload and these contents), `fail=p1` (that host's first run fails), `stop=1` (Ctrl-C after
 * one host), and `via=p1` (the leader). A run with a content that contains "bad" always fails.
 */
import { createHash } from "node:crypto";
import { rollOutChanges } from "../../../../lib/cli/app/env_rollout.ts";
import { defineCommand } from "../../../../lib/cli/command.ts";
import app from "../../../../lib/cli/commands/app.ts";
import { GOOD } from "../world/application.ts";
import type { Host, Run } from "../world/host.ts";
import type { HandlerSpec, HostSpec } from "../world/host_spec.ts";
import { type Executable, Program } from "../world/program.ts";
import { World } from "../world/world.ts";

export const NAME = "shop";
const LEADER = "lb";
const FLAGS: Record<string, string> = {
  K: "-keep-files",
  R: "-retain",
  A: "-auto-rollback",
  S: "-skip-current",
  ALL: "-all-groups",
  DRY: "-dry-run",
};
const ADVICE = /(?:: |`)(serf (?:rollout|rollback) [^`\n]*)/g;
const PUBLIC_KEY = "AAAAC3Nz";
const QUIET = { probe_interval: "2s", log_level: "warn", dns_addr: undefined, retry_interval: "1s" };
/** A host catches up 5 s after it has learned of a value, and then needs its files. */
const SETTLE_MS = 12_000;

/** A command, and what it printed. */
export interface Typed {
  readonly words: readonly string[];
  readonly output: string;
  readonly exitCode: number;
}

export interface SiteOptions {
  readonly seed?: number;
  /** The version that all agents have until they are upgraded. */
  readonly old?: Executable;
}

export class Site {
  readonly world: World;
  /** The hosts that have joined. */
  readonly hosts: Host[] = [];
  readonly commands: Typed[] = [];
  readonly #old: Executable | undefined;
  readonly #namesBuilds: boolean;
  #handlerWords: readonly string[] = [];
  #failing: string | undefined;
  /** The file that each content was last sent as. */
  readonly #fileNames = new Map<string, string>();
  /** The `PAYLOAD@ID` of each `PAYLOAD@CONTENT`. */
  readonly #builds = new Map<string, string>();

  /** @param steps all that may be played. They decide which hosts exist. */
  constructor(steps: readonly string[], { seed = 1, old }: SiteOptions = {}) {
    const names = steps.flatMap((step) => /^(hosts|up) /.test(step) ? step.split(" ").slice(1) : []);
    const leader = { name: LEADER, copies: [], handlers: [], options: QUIET };
    this.#old = old;
    this.#namesBuilds = steps.some((step) => /^rb \w+@/.test(step));
    this.world = new World([leader, ...Array.from(new Set(names), specOf)], seed);
    for (const host of this.world.hosts) {
      if (old !== undefined) host.installOld(old);
      host.texts.set("/signers", `ci ssh-ed25519 ${PUBLIC_KEY}\n`);
      host.beforeRun = (payload, files) => this.#beforeRun(host, payload, files);
    }
  }

  static async play(sequence: string, options?: SiteOptions): Promise<Site> {
    const steps = stepsOf(sequence);
    const site = new Site(steps, options);
    for (const step of steps) await site.step(step);
    return site;
  }

  get last(): Typed {
    return this.commands.at(-1)!;
  }

  /** What each live host last ran, such as `p1=v2[a2+E1] p2=none`. */
  get state(): string {
    return this.hosts.filter(({ isUp }) => isUp).toSorted((a, b) => a.name < b.name ? -1 : 1)
      .map((host) => `${host.name}=${runText(lastRunOf(host))}`).join(" ");
  }

  get transcript(): string {
    return this.commands.map(({ words, output }) => `$ serf ${words.join(" ")}\n${output}`).join("");
  }

  async step(text: string): Promise<void> {
    const [head, ...words] = text.split(" ") as [string, ...string[]];
    const { world } = this;
    const named = words.filter((word) => !word.includes("=")).flatMap((name) => world.host(name) ?? []);
    if (head === "hosts") await world.start(0);
    if (head === "up") this.#failing = /fail=(\S+)/.exec(text)?.[1];
    if (head === "hosts" || head === "up" || head === "lose") this.#boot(named, head === "lose");
    else if (head === "down") await this.#stop(named[0]!);
    else if (head === "prune") await this.#prune(named[0]!);
    else if (head === "retag") named[0]!.reconfigure({ tags: tagsOf(words[1]!) });
    else if (head === "handler") this.#configure(words);
    else if (head === "upgrade" || head === "downgrade") await this.#install(head, named);
    else if (head === "paste") await this.#paste();
    else if (head === "serf") await this.#typeSuggested(words);
    else await this.#command(head, words);
    await this.settle();
  }

  /** Waits until no host has run a handler for a while. */
  async settle(): Promise<void> {
    const { world } = this;
    let quietMs = world.nowMs + SETTLE_MS;
    await world.reach(() => {
      if (this.hosts.some(({ isBusy }) => isBusy)) quietMs = world.nowMs + SETTLE_MS;
      return world.nowMs >= quietMs;
    });
  }

  /** Runs a command to its end. @param stopAfter presses Ctrl-C once this many hosts are being observed. */
  async type(words: readonly string[], via = LEADER, stopAfter?: number): Promise<Typed> {
    const host = this.world.host(via);
    let output = "";
    let exitCode: number | undefined;
    const program = new Program(host, words, (line) => output += `${line}\n`);
    void program.ended.then((code) => {
      if (program.crash !== undefined) this.world.crashes.push(Deno.inspect(program.crash));
      exitCode = code ?? -1;
    });
    if (stopAfter !== undefined) {
      await this.world.reach(() => output.split(": observing").length > stopAfter || exitCode !== undefined);
      program.signal("SIGINT");
    }
    await this.world.reach(() => exitCode !== undefined, `the end of ${words.join(" ")}`);
    return { words, output, exitCode: exitCode! };
  }

  #boot(hosts: readonly Host[], isRebuilt: boolean): void {
    for (const host of hosts) {
      if (!this.hosts.includes(host)) this.hosts.push(host);
      if (isRebuilt) host.rebuild();
      host.reconfigure({ handlers: [this.#handlerFor(host)] });
      host.start();
    }
  }

  async #stop(host: Host): Promise<void> {
    host.leave();
    await this.world.reach(() => !host.isUp);
  }

  async #prune(host: Host): Promise<void> {
    await this.type(["force-leave", "-prune", host.name]);
    this.hosts.splice(this.hosts.indexOf(host), 1);
  }

  #configure(words: readonly string[]): void {
    this.#handlerWords = words;
    for (const host of this.hosts) host.reconfigure({ handlers: [this.#handlerFor(host)] });
  }

  async #install(direction: "upgrade" | "downgrade", named: readonly Host[]): Promise<void> {
    for (const host of named.length > 0 ? named : this.world.hosts) {
      const restarted = direction === "upgrade" ? host.upgrade() : host.downgrade(this.#old!);
      if (host.name !== LEADER) host.spec = { ...host.spec, handlers: [this.#handlerFor(host)] };
      let isDone = false;
      void restarted.then(() => isDone = true);
      await this.world.reach(() => isDone);
      await this.world.pass(2_000);
    }
  }

  /** The released version rejects the `secrets` key. */
  #handlerFor({ oldExecutable }: Host): HandlerSpec {
    const has = (word: string) => this.#handlerWords.includes(word);
    return {
      command: "deploy",
      events: [`user:${NAME}`],
      retained: true,
      files: true,
      check_timeout: "2s",
      ...!has("nokey") && !oldExecutable && { secrets: has("key") ? ["key"] : [] },
      ...has("signed") && { signers: "/signers" },
    };
  }

  async #paste(): Promise<void> {
    const { output } = this.last;
    for (const words of adviceIn(output)) {
      await this.#typeSuggested(words);
      await this.settle();
    }
  }

  async #typeSuggested(words: readonly string[]): Promise<void> {
    this.commands.push(await this.type(words.toSpliced(1, 0, "-observe=0s")));
  }

  async #command(head: string, words: readonly string[]): Promise<void> {
    const values = new Map(words.filter((word) => word.includes("=")).map(pairOf));
    const take = (key: string) => [values.get(key), values.delete(key)][0] as string | undefined;
    const [via = LEADER, stop, drop] = ["via", "stop", "drop"].map(take);
    const [first, second] = words.filter((word) => !/^@|=/.test(word) && !(word in FLAGS));
    const flags = [
      ...words.flatMap((word) => word.startsWith("@") ? selectionOf(word.slice(1)) : FLAGS[word] ?? []),
      ...drop === undefined ? [] : [`-drop=${fileNameOf(drop)}`],
    ];
    const observe = `-observe=${stop === undefined ? "0s" : "5m"}`;
    this.#failing = take("fail");
    const line = head === "rb"
      ? ["rollback", observe, ...flags, NAME, ...first ? [this.#builds.get(first) ?? first] : []]
      : head === "ev"
      ? ["event", ...flags, NAME, first!]
      : head === "restart"
      ? ["app", head, ...flags, NAME]
      : ["rollout", observe, ...flags, ...this.#fileFlags(head, values), NAME, head];
    const typed = head === "appenv"
      ? await this.#editEnv(this.world.host(first!), second!)
      : await this.type(line, via, stop === undefined ? undefined : Number(stop));
    this.commands.push(typed);
    this.#failing = undefined;
    if (values.size > 0 && this.#namesBuilds) await this.#noteBuild(head, values.values());
  }

  async #noteBuild(payload: string, contents: Iterable<string>): Promise<void> {
    const { deployments } = JSON.parse((await this.type(["deployed", "-format=json", NAME])).output);
    const run = deployments[0]?.runs.find(({ version }: { version: string }) => version === payload);
    for (const content of run ? contents : []) {
      this.#builds.set(`${payload}@${content}`, `${payload}@${run.files}`);
    }
  }

  /** Leaves the files in the working directory, where a suggested command finds them. */
  #fileFlags(payload: string, contents: ReadonlyMap<string, string>): string[] {
    for (const [key, content] of contents) this.#fileNames.set(content, fileNameOf(key));
    return Array.from(contents, ([key, content]) => {
      const name = fileNameOf(key);
      const text = key === "sig" ? this.#signature(payload, content.split("+")) : textOf(name, content);
      for (const host of this.world.hosts) host.largeFiles.inputs.set(name, new TextEncoder().encode(text));
      return `-file=${name}`;
    });
  }

  /** The simulated `ssh-keygen` accepts any signature, so only the manifest matters. */
  #signature(payload: string, contents: readonly string[]): string {
    const line = (name: string, text: string) =>
      `${createHash("sha256").update(text).digest("hex")}  ${name}\n`;
    const lines = contents.map((content) => {
      const name = this.#fileNames.get(content)!;
      return line(name, textOf(name, content));
    });
    return `${line("-", `${payload}\n`)}${lines.join("")}` +
      `-----BEGIN SSH SIGNATURE-----\n${PUBLIC_KEY}\n-----END SSH SIGNATURE-----\n`;
  }

  /** Skips only the part of the command that needs root and systemd. */
  #editEnv(host: Host, content: string): Promise<Typed> {
    const { oldExecutable } = host;
    const envFile = lastRunOf(host)?.files?.get(".env") ?? new Uint8Array();
    const local = { name: NAME, envFile, needsSignature: false };
    host.oldExecutable =
      defineCommand(app.spec, (context) => rollOutChanges(context, local, new Map([["V", content]]))).run;
    const typed = this.type([], host.name);
    host.oldExecutable = oldExecutable;
    return typed;
  }

  #beforeRun(host: Host, payload: string, files: Run["files"]): void {
    const mustFail = this.#failing === host.name ||
      [...contentsOf(files).values()].some((content) => content.includes("bad"));
    if (this.#failing === host.name) this.#failing = undefined;
    this.world.releases.set(payload, { ...GOOD, runMs: 100, startMs: 0 });
    host.handlerFault = mustFail ? "fails" : undefined;
    if (mustFail) host.application.stop();
  }
}

export function stepsOf(sequence: string): string[] {
  return sequence.split(";").map((step) => step.trim());
}

/** The host's last run since it was built. */
export function lastRunOf({ runs, builtMs }: Host): Run | undefined {
  return runs.findLast(({ startMs }) => startMs >= builtMs);
}

/** The contents of a run's files in the notation of a sequence, by name and without the signature. */
export function contentsOf(files: Run["files"]): Map<string, string> {
  const pairs = [...files ?? []].filter(([name]) => name !== "serf.sig").map(([name, bytes]) =>
    [name.replace(/^\./, ""), new TextDecoder().decode(bytes).replace(/^V='(.*)'\n$/, "$1")] as const
  );
  return new Map(pairs.sort(([a], [b]) => a < b ? -1 : 1));
}

export function runText(run: Run | undefined): string {
  return run === undefined ? "none" : `${run.payload}[${[...contentsOf(run.files).values()].join("+")}]`;
}

export function hasAdvice(output: string): boolean {
  return output.search(ADVICE) >= 0;
}

/** The arguments of the last commands that the output suggests. */
export function adviceIn(output: string): string[][] {
  const commands = [...output.matchAll(ADVICE)].at(-1)?.[1];
  if (commands === undefined) throw new Error(`No command to paste in: ${output}`);
  return commands.split(" && ").map((line) => line.replaceAll("'", "").split(" ").slice(1));
}

function specOf(name: string): HostSpec {
  return {
    name,
    copies: [{ service: `${NAME}-web`, port: 8080 }],
    handlers: [],
    tags: tagsOf({ s: "S", t: "T" }[name[0]!] ?? "P"),
    isLate: true,
    options: QUIET,
    checkOptions: { interval: "1s", threshold: 1 },
  };
}

function tagsOf(group: string): Record<string, string> {
  return { group, role: NAME };
}

function selectionOf(text: string): string[] {
  if (text === NAME) return [`-tag=role=^${NAME}$`];
  return /^[PST]$/.test(text) ? [`-tag=group=^${text}$`] : text.split(",").map((node) => `-node=${node}`);
}

function pairOf(word: string): [string, string] {
  return word.split("=") as [string, string];
}

function fileNameOf(key: string): string {
  return { env: ".env", sig: "serf.sig" }[key] ?? key;
}

function textOf(name: string, content: string): string {
  return name === ".env" ? `V='${content}'\n` : content;
}
