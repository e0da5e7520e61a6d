/** Plays a sequence on simulated agents, and records what each step has truly done. */
import { GOOD } from "../world/application.ts";
import type { Host, Run as HostRun } from "../world/host.ts";
import { Program } from "../world/program.ts";
import { World } from "../world/world.ts";
import { type Act, adviceOf, type FleetState, type Run, type Version } from "./act.ts";
import { LEADER, NAME, namesFiles, PROBE_MS, specsFor, takesFiles } from "./fleet_spec.ts";
import { type Incident, isOrder, type Order, parseStep, type Step } from "./notation.ts";

const QUICK_RELEASE = { ...GOOD, runMs: 100, startMs: 0 };
/** The times after which the members have heard of a command's result, and of a host's start or end. */
const SETTLE_MS = 600;
const JOIN_MS = 2_000;
/** A host catches up with a value 5 s after it has learned of it, and then needs its files. */
const CATCH_UP_MS = 7_500;
/** A file of this size needs 30 s at this speed. */
const SLOW_FILE = { bytes: 60_000, bytesPerSecond: 2_000 };

/** A process of the command line. */
interface Typed {
  readonly output: string[];
  readonly program: Program;
  exitCode: number | undefined;
}

export class Player {
  readonly world: World;
  readonly acts: Act[] = [];
  readonly #steps: readonly Step[];
  readonly #leader: Host;
  /** The hosts that have joined, in this order. */
  readonly #hosts: Host[];
  readonly #commands: Typed[] = [];
  /** The hosts on which each run fails. */
  readonly #full = new Set<string>();
  /** The hosts on which `prepare` fails. */
  readonly #unbuildable = new Set<string>();
  /** The command that runs now. */
  #order: Order | undefined;
  /** The hosts that have begun a run during this step. */
  readonly #begun = new Set<Host>();
  #hasPrepared = false;

  /** @param steps all that may be played. They decide how the hosts are set up. */
  constructor(names: readonly string[], steps: readonly Step[], seed = 1) {
    this.world = new World(specsFor(names, steps), seed);
    this.#steps = steps;
    this.#leader = this.world.host(LEADER);
    this.#hosts = names.map((name) => this.world.host(name));
    for (const { payload } of steps.filter(isOrder)) this.world.releases.set(payload ?? "", QUICK_RELEASE);
    for (const host of this.world.hosts) {
      host.beforeRun = (payload) => this.#beforeRun(host, payload);
      host.canPrepare = () => {
        this.#hasPrepared = true;
        return !this.#order?.cannotBuild && !this.#unbuildable.has(host.name);
      };
    }
  }

  async start(): Promise<this> {
    await this.world.start(JOIN_MS);
    return this;
  }

  async play(written: Step): Promise<Act> {
    const isPasted = written.kind === "paste";
    const step = isPasted ? this.#advised() : written;
    const before = this.#state();
    const selected = isOrder(step) ? this.#selection(step) : [];
    const runCount = this.world.runs.length;
    const metOpenRollout = this.#commands.some(({ exitCode }) => exitCode === undefined);
    this.#begun.clear();
    this.#hasPrepared = false;
    const typed = isOrder(step) ? await this.#obey(step, metOpenRollout) : await this.#suffer(step);
    const retained = await this.#settle(step);
    const act: Act = {
      step,
      isPasted,
      named: isPasted
        ? this.#lastCommand().named
        : step.kind === "rollback"
        ? step.payload?.split("@")[0]
        : undefined,
      selected,
      exitCode: typed?.exitCode,
      output: typed?.output ?? [],
      runs: this.world.runs.slice(runCount).map(runOf),
      hasPrepared: this.#hasPrepared,
      metOpenRollout,
      before,
      after: this.#state(),
      retained,
      retainedBefore: this.acts.at(-1)?.retained,
    };
    this.acts.push(act);
    return act;
  }

  /** Lets time pass, so that a late catch-up would show. */
  async rest(durationMs: number): Promise<Act> {
    await this.world.pass(durationMs);
    return { ...this.acts.at(-1)!, after: this.#state(), retained: await this.#retained() };
  }

  #lastCommand(): Act {
    return this.acts.findLast(({ step }) => isOrder(step))!;
  }

  #advised(): Order {
    const words = adviceOf(this.#lastCommand());
    if (words === undefined) throw new Error("The last command has not suggested a rollback to paste");
    const nodes = words.filter((word) => word.startsWith("-node=")).map((word) => word.slice(6));
    const version = words.slice(words.indexOf(NAME) + 1);
    const max = words.filter((word) => word.startsWith("-max-failures=")).map((word) =>
      `max=${word.split("=")[1]}`
    );
    return parseStep(
      [
        "rb",
        ...version,
        ...max,
        ...words.includes("-keep-files") ? ["K"] : [],
        ...nodes.length > 0 ? [`@${nodes}`] : [],
      ].join(" "),
    ) as Order;
  }

  #selection({ nodes, tag }: Order): string[] {
    const matches = ({ name, payloads }: Host) =>
      (nodes.length === 0 || nodes.includes(name)) && (tag === undefined || payloads.at(-1) === tag);
    return this.#hosts.filter(matches).map(({ name }) => name);
  }

  #state(): FleetState {
    return new Map(this.#hosts.map(({ name, isUp, runs, builtMs, application }) => {
      const run = runs.findLast(({ startMs }) => startMs >= builtMs);
      const isWorking = (run?.outcome ?? "ok") === "ok" && application.copies[0]!.answers;
      return [name, { isUp, version: run && versionOf(run), isWorking }];
    }));
  }

  async #retained(): Promise<string | undefined> {
    if (!this.#steps.some((step) => isOrder(step) && step.flags.includes("-retain"))) return undefined;
    const typed = await this.#finish(this.#type(this.#leader, ["retained", NAME]));
    return typed.exitCode === 0 ? typed.output[0] : undefined;
  }

  /** Waits until the hosts have caught up, if they do. @returns the retained payload. */
  async #settle(step: Step): Promise<string | undefined> {
    const { world } = this;
    const retained = await this.#retained();
    const isBehind = ({ isUp, runs, payloads }: Host) =>
      isUp && (payloads.at(-1) !== retained || runs.at(-1)?.outcome !== "ok");
    // A rollback can retain the same payload anew, and an event retains without a word.
    const mayRetain = isOrder(step) &&
      (step.kind !== "rollout" || this.#commands.at(-1)!.output.some((line) => line.endsWith(". Retained")));
    const hasBooted = ["join", "up", "lose", "forget"].includes(step.kind);
    const mayCatchUp = retained !== undefined && (hasBooted || mayRetain && this.#hosts.some(isBehind));
    let quietMs = world.nowMs + (mayCatchUp ? CATCH_UP_MS : hasBooted ? JOIN_MS : SETTLE_MS);
    await world.reach(() => {
      if (this.#hosts.some(({ isBusy }) => isBusy)) quietMs = world.nowMs + JOIN_MS;
      return world.nowMs >= quietMs;
    });
    return retained;
  }

  async #obey(order: Order, mustWait: boolean): Promise<Typed> {
    const { world } = this;
    const isSlow = order.upto === "0" && !mustWait;
    for (const host of this.#hosts) {
      host.largeFiles.bytesPerSecond = isSlow ? SLOW_FILE.bytesPerSecond : Infinity;
    }
    this.#order = order;
    const typed = this.#type(this.#leader, [...wordsOf(order), ...this.#fileFlags(order), ...namesOf(order)]);
    const observed = () => typed.output.filter((line) => /: observing/.test(line)).length;
    this.#commands.push(typed);
    if (order.crash !== undefined) {
      await world.reach(() => observed() === this.#hosts.length);
      world.host(order.crash).application.stop();
    }
    if (order.stop !== undefined) {
      await world.reach(() => observed() === Number(order.stop) || typed.exitCode !== undefined);
      typed.program.signal("SIGINT");
    }
    if (order.upto === undefined) await this.#finish(typed);
    else if (order.upto === "0") await world.pass(3_000);
    else await world.reach(() => observed() === Number(order.upto));
    if (order.kind === "event") await world.pass(5_000);
    this.#order = undefined;
    return typed;
  }

  #fileFlags({ kind, payload, app, env, flags, upto }: Order): string[] {
    if (kind !== "rollout" || !takesFiles(this.#steps)) return [];
    const hasNone = !namesFiles(this.#steps) && !flags.includes("-keep-files");
    const filler = hasNone ? payload!.padEnd(upto === "0" ? SLOW_FILE.bytes : 0) : undefined;
    return Object.entries({ app, ".env": env, filler }).flatMap(([name, content]) => {
      if (content === undefined) return [];
      const path = `${this.acts.length}/${name}`;
      this.#leader.largeFiles.inputs.set(path, new TextEncoder().encode(content));
      return `-file=${path}`;
    });
  }

  #beforeRun(host: Host, payload: string): void {
    const isFirst = !this.#begun.has(host);
    const mustFail = isFirst && this.#order?.fail === host.name;
    this.#begun.add(host);
    host.handlerFault = mustFail || this.#full.has(host.name) ? "fails" : undefined;
    if (mustFail) host.application.stop();
    if (isFirst && this.#order?.die === host.name) this.world.after(50, () => host.killAgent());
    if (this.#steps.some((step) => isOrder(step) && step.tag !== undefined)) {
      this.#type(host, ["tags", `-set=version=${payload}`]);
    }
  }

  async #suffer({ kind, words: [subject = "", version] }: Incident): Promise<undefined> {
    const { world } = this;
    const host = world.host(subject);
    if ((kind === "join" || kind === "up") && !this.#hosts.includes(host)) this.#hosts.push(host);
    if (kind === "lose") host.rebuild();
    if (kind === "join" || kind === "up" || kind === "lose") host.start();
    if (kind === "nobuild") this.#unbuildable.add(subject);
    if (kind === "break") world.releases.set(subject, { ...QUICK_RELEASE, handler: "fails" });
    if (kind === "only") host.needs = (payload) => payload === version;
    if (kind === "full" || kind === "sick") this.#full.add(subject);
    if (kind === "fix") { for (const faulty of [this.#full, this.#unbuildable]) faulty.delete(subject); }
    if (kind === "sick") {
      host.application.stop();
      await world.pass(JOIN_MS);
    }
    if (kind === "down") {
      host.leave();
      await world.reach(() => !host.isUp);
    }
    if (kind === "prune") {
      await this.#finish(this.#type(this.#leader, ["force-leave", "-prune", subject]));
      await world.pass(PROBE_MS);
      this.#hosts.splice(this.#hosts.indexOf(host), 1);
    }
    if (kind === "forget") {
      const live = this.#hosts.filter(({ isUp }) => isUp);
      this.#leader.rebuild();
      for (const each of live) each.killAgent();
      for (const each of [this.#leader, ...live]) each.start();
      // A member without a handler learns of the retained value from the ack for a probe.
      await world.pass(PROBE_MS);
    }
  }

  #type(host: Host, args: readonly string[]): Typed {
    const output: string[] = [];
    const program = new Program(host, args, (line) => output.push(line));
    const typed: Typed = { output, program, exitCode: undefined };
    void program.ended.then((code) => {
      if (program.crash !== undefined) this.world.crashes.push(Deno.inspect(program.crash));
      typed.exitCode = code ?? -1;
    });
    return typed;
  }

  async #finish(typed: Typed): Promise<Typed> {
    await this.world.reach(() => typed.exitCode !== undefined, "the end of a command");
    return typed;
  }
}

function wordsOf(
  { kind, flags, nodes, max, tag, drop, upto, stop, crash, retainsByDefault }: Order,
): string[] {
  if (kind === "event") return [kind, ...flags];
  const observe = `-observe=${upto === "1" || stop ? "5m" : crash === undefined ? "0s" : "10s"}`;
  return [
    ...kind === "restart" ? ["app", kind] : [kind, observe],
    ...flags,
    ...kind === "rollout" && !flags.includes("-retain") && !retainsByDefault ? ["-retain=false"] : [],
    ...nodes.map((node) => `-node=${node}`),
    ...drop === undefined ? [] : [`-drop=${drop === "env" ? ".env" : drop}`],
    ...max === undefined ? [] : [`-max-failures=${max}`],
    ...tag === undefined ? [] : [`-tag=version=^${tag}$`],
  ];
}

function namesOf({ payload }: Order): string[] {
  return payload === undefined ? [NAME] : [NAME, payload];
}

function runOf(run: HostRun): Run {
  return { host: run.host.name, version: versionOf(run), hasSucceeded: run.outcome === "ok" };
}

function versionOf({ payload, files }: HostRun): Version {
  const [app, env] = ["app", ".env"].map((name) => files?.get(name)).map((bytes) =>
    bytes && new TextDecoder().decode(bytes)
  );
  const text = (app ?? env) === undefined ? payload : `${payload}(${app ?? ""},${env ?? ""})`;
  return { payload, app, env, text };
}
