/** Plays steps on a {@linkcode Site}, and lets the checker judge each of them. */
import type { Host, Run as HostRun } from "../world/host.ts";
import { Checker, type Violation } from "./checker.ts";
import type { Member, Order, Run } from "./deed.ts";
import {
  adviceIn,
  contentsOf,
  hasAdvice,
  runText,
  Site,
  type SiteOptions,
  stepsOf,
  type Typed,
} from "./site.ts";

export class Trial {
  readonly site: Site;
  /** The steps so far. With them, {@linkcode Trial.play} repeats this trial. */
  readonly played: string[] = [];
  readonly violations: Violation[] = [];
  /** Each step with its output, its runs and its violations. */
  readonly story: string[] = [];
  /** True if the last step was refused, and suggested a command. */
  hasAdvice = false;
  readonly #checker = new Checker();
  readonly #runs = new Map<HostRun, Run>();

  /** @param steps as for {@linkcode Site}. */
  constructor(steps: readonly string[], options?: SiteOptions) {
    this.site = new Site(steps, options);
  }

  static async play(sequence: string, options?: SiteOptions): Promise<Trial> {
    const steps = stepsOf(sequence);
    const trial = new Trial(steps, options);
    for (const step of steps) await trial.step(step);
    return trial;
  }

  async step(text: string): Promise<void> {
    this.played.push(text);
    if (text !== "paste") return await this.#judge(text);
    for (const words of adviceIn(this.site.last.output)) await this.#judge(`serf ${words.join(" ")}`);
  }

  async #judge(text: string): Promise<void> {
    const { world, commands } = this.site;
    const [before, runCount, commandCount] = [this.#members(), world.runs.length, commands.length];
    await this.site.step(text);
    const [typed, ran] = [commands[commandCount], world.runs.slice(runCount)];
    const order = typed && this.#orderOf(text, typed, ran.length > 0);
    const runs = ran.map((run) => this.#runOf(run));
    const found = [
      ...this.#checker.judge({ order, runs, before, after: this.#members() }),
      ...world.crashes.splice(0).map((text) => ({ kind: "crash", text })),
    ];
    this.hasAdvice = order?.isRefused === true && hasAdvice(typed!.output);
    this.violations.push(...found);
    this.story.push(
      `$ ${text}`,
      ...typed ? [`  exit ${typed.exitCode}: ${typed.output.trimEnd().split("\n").at(-1)}`] : [],
      ...ran.map((run) => `  ${run.host.name} runs ${runText(run)}: ${run.outcome}`),
      ...found.map(({ kind, text }) => `  VIOLATION ${kind}: ${text}`),
    );
  }

  #members(): Member[] {
    return this.site.hosts.map(({ name, spec, isUp, runs, builtMs }: Host) => ({
      name,
      tags: spec.tags!,
      isUp,
      runs: runs.filter(({ startMs }) => startMs >= builtMs).map((run) => this.#runOf(run)),
    }));
  }

  /** The checker compares runs by identity. */
  #runOf(run: HostRun): Run {
    const { host, payload, files, outcome } = run;
    if (!this.#runs.has(run)) {
      this.#runs.set(run, { host: host.name, payload, files: contentsOf(files), isOk: outcome === "ok" });
    }
    return this.#runs.get(run)!;
  }

  #orderOf(text: string, { words, output, exitCode }: Typed, hasRun: boolean): Order {
    const [head, via = "", edited] = text.split(" ");
    const args = words.join(" ").replaceAll(/ -(tag|node) /g, " -$1=").split(" ");
    const values = (flag: string) =>
      args.flatMap((arg) => arg.startsWith(flag) ? arg.slice(flag.length) : []);
    const { inputs } = this.site.world.hosts[0]!.largeFiles;
    const [kind, , version] = args.filter((arg) => !arg.startsWith("-"));
    const order: Order = {
      kind: kind as Order["kind"],
      payload: version?.split("@")[0],
      namesBuild: version?.includes("@") ?? false,
      files: new Map([
        ...contentsOf(new Map(values("-file=").map((name) => [name, inputs.get(name)!]))),
        ...values("-drop=").map((name) => [name.replace(/^\./, ""), undefined] as const),
      ]),
      flags: args.filter((arg) => arg.startsWith("-")),
      nodes: values("-node="),
      tags: Object.fromEntries(values("-tag=").map((pair) => pair.split("="))),
      via,
      isPasted: head === "serf",
      isRefused: exitCode === 1 && !hasRun && !/^(?:Failed|Stopped): |^Nothing is left to do/m.test(output),
      exitCode,
    };
    if (head === "restart") return { ...order, kind: "restart", payload: undefined };
    if (head !== "appenv") return order;
    return { ...order, kind: "edit", files: new Map([["env", edited]]), flags: ["-auto-rollback"] };
  }
}
