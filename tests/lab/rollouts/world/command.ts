/** A command that an operator has typed on a host, and what it has printed. */
import { parseGoDuration } from "../../../../lib/base/go_duration.ts";
import type { Host, Run } from "./host.ts";
import { POLL_MS, Program } from "./program.ts";
import type { Stage } from "./stage.ts";

/** The flags of a rollout that its automatic rollback does not have. */
const FORWARD_FLAGS = /^-(?:retain|skip-current|auto-rollback)/;

/** The line of a host in the output of a rollout. */
export interface Result {
  readonly member: string;
  readonly status: "ok" | "FAILED" | "UNKNOWN";
  readonly text: string;
  readonly atMs: number;
}

export class Command {
  readonly args: readonly string[];
  readonly lines: { readonly text: string; readonly atMs: number }[] = [];
  readonly results: Result[] = [];
  readonly ended: Promise<void>;
  startMs: number;
  endMs = Infinity;
  /** Undefined while it runs, and if it was killed. */
  exitCode: number | undefined;
  /** When an operator first tried to stop it, and from when that is sure to have reached its leader. */
  askedToStopMs = Infinity;
  stoppedMs = Infinity;
  /** The rollback of `-auto-rollback`. It counts as a command of its own, and gets all further output. */
  sequel: Command | undefined;
  /** The retained value of its name on its host, for a command that can send one: "" for none, undefined if unknown. */
  valueBefore: string | undefined;
  valueAfter: string | undefined;
  /** When `valueBefore` was read. An automatic rollback can have it from the start of its rollout. */
  valueBeforeMs = 0;
  readonly #stage: Stage;
  readonly #end = Promise.withResolvers<void>();
  /** The command has shown the output of the runs with these numbers. */
  readonly #shown = new Set<number>();
  #program: Program | undefined;

  /** @param line without `serf`. No word has a space, and each flag has the form `-name` or `-name=value`. */
  constructor(stage: Stage, readonly host: Host, readonly line: string, readonly label: string) {
    this.#stage = stage;
    this.args = line.split(" ");
    this.startMs = stage.nowMs;
    this.ended = this.#end.promise;
  }

  get isOver(): boolean {
    return this.endMs < Infinity;
  }

  /** True if it can start hosts. */
  get isRollout(): boolean {
    return /^roll(?:out|back) /.test(this.line) &&
      !["stop", "watch", "dry-run"].some((name) => this.has(name));
  }

  get isRollback(): boolean {
    return this.isRollout && this.args[0] === "rollback";
  }

  get isEvent(): boolean {
    return this.args[0] === "event";
  }

  /** True if it has ended with an error before it had a plan. */
  get isRefused(): boolean {
    return this.exitCode === 1 && this.summary === "" && this.results.length === 0 &&
      !/^Taking back /m.test(this.output);
  }

  get hasSucceeded(): boolean {
    return this.exitCode === 0 || this.exitCode === 2;
  }

  /** True if it retains its version with `-retain`, or would replace a retained version by default. */
  get mayRetain(): boolean {
    const isByDefault = this.isRollout && !this.isRollback && !this.hasSelection &&
      this.values("retain").length === 0;
    return this.has("retain") || isByDefault;
  }

  get hasSelection(): boolean {
    return this.values("node").length + this.values("tag").length > 0;
  }

  get name(): string {
    return this.#words[1] ?? "";
  }

  /** For a rollback, the version that the operator has named, or "". */
  get payload(): string {
    return this.#words[2] ?? "";
  }

  get output(): string {
    return this.lines.map(({ text }) => text).join("\n");
  }

  /** Such as `Done: 3 ok. Retained`; "" if it has printed none. */
  get summary(): string {
    return /^(?:Done|Stopped|Failed): .*/m.exec(this.output)?.[0] ?? "";
  }

  get isRetained(): boolean {
    return /\. Retained$/.test(this.summary);
  }

  /** The command that it advises, as a line for the constructor. */
  get advice(): string | undefined {
    return /run: serf (rollback .*)$/m.exec(this.output)?.[1]?.replaceAll("-tag ", "-tag=").replaceAll(
      "'",
      "",
    );
  }

  start(): void {
    this.#stage.tell(this.label, `${this.host.name}$ serf ${this.line}`);
    this.#readValueBefore();
    const program = this.#program = new Program(this.host, this.args, (text) => this.#onLine(text));
    void program.ended.then((code) => this.#onExit(code, program.crash));
  }

  has(flag: string): boolean {
    return this.args.includes(`-${flag}`);
  }

  values(flag: string): string[] {
    return this.args.filter((arg) => arg.startsWith(`-${flag}=`)).map((arg) => arg.slice(flag.length + 2));
  }

  durationMs(flag: string, defaultText: string): number {
    return parseGoDuration(this.values(flag)[0] ?? defaultText);
  }

  /** True if the run belongs to this command. */
  hasFollowed({ number, startMs }: Run): boolean {
    return this.#shown.has(number) && startMs >= this.startMs;
  }

  pressCtrlC(): void {
    this.#stop("Ctrl-C");
    this.#program!.signal("SIGINT");
  }

  kill(): void {
    this.#stop("is killed");
    this.#program!.kill();
  }

  get #words(): string[] {
    return this.args.filter((arg) => !arg.startsWith("-"));
  }

  #stop(text: string): void {
    this.#stage.tell(this.label, text);
    this.askedToStopMs = Math.min(this.askedToStopMs, this.#stage.nowMs);
    this.stoppedMs = Math.min(this.stoppedMs, this.#stage.nowMs);
  }

  #onLine(text: string): void {
    const atMs = this.#stage.nowMs;
    const [, member, status] = /^(\w+) +(ok|FAILED|UNKNOWN) /.exec(text) ?? [];
    if (text.startsWith("Taking back ") && this.has("auto-rollback")) this.sequel ??= this.#beginSequel();
    if (this.sequel !== undefined) return this.sequel.#onLine(text);
    this.lines.push({ text, atMs });
    this.#stage.tell(this.label, `| ${text}`, this.values("format").length > 0);
    if (member !== undefined) this.results.push({ member, status: status as Result["status"], text, atMs });
    for (const [, number] of text.matchAll(/run #(\d+) of/g)) this.#shown.add(Number(number));
  }

  #readValueBefore(): void {
    this.valueBeforeMs = this.#stage.nowMs;
    this.#readValue((value) => this.valueBefore = value);
  }

  /** Asks with `serf retained`, which takes no virtual time unless the agent is paused. */
  #readValue(onValue: (value: string) => void): void {
    if (!this.isRollout && !this.isEvent) return;
    const lines: string[] = [];
    const askedMs = this.#stage.nowMs;
    const { ended } = new Program(this.host, ["retained", "-format=json"], (line) => lines.push(line));
    void ended.then((code) => {
      if (code === 0 && this.#stage.nowMs <= askedMs + POLL_MS) {
        onValue(valueIn(lines.join(""), this.name) ?? "");
      }
    });
  }

  #beginSequel(): Command {
    const flags = this.args.filter((arg) => arg.startsWith("-") && !FORWARD_FLAGS.test(arg));
    const line = ["rollback", ...flags, this.name].join(" ");
    const sequel = new Command(this.#stage, this.host, line, `${this.label}b`);
    sequel.#program = this.#program;
    sequel.startMs = Math.max(this.startMs + 1, sequel.startMs - 2 * POLL_MS);
    // A rollout that this one has waited for can have retained another value.
    if (/^Waiting for the roll-out of/m.test(this.output)) sequel.#readValueBefore();
    else {
      sequel.valueBefore = this.valueBefore;
      sequel.valueBeforeMs = this.valueBeforeMs;
    }
    sequel.askedToStopMs = this.askedToStopMs;
    this.#finish(1);
    return sequel;
  }

  #onExit(code: number | undefined, crash: unknown): void {
    const { sequel, label } = this;
    if (crash !== undefined) this.#stage.crashes.push(`${label}: ${Deno.inspect(crash)}`);
    if (code !== undefined) this.#stage.tell(label, `exits with ${code}`);
    if (sequel === undefined) return this.#finish(code);
    this.exitCode = code ?? 1;
    // The exit code is that of the rollout. A rollback that has succeeded ends with its summary.
    const last = sequel.lines.findLast(({ text }) => !text.includes(" is still retained, "))!;
    const isDone = /^Done: /.test(last.text) && !sequel.summary.includes("Not retained");
    sequel.#finish(code === undefined ? undefined : isDone ? 0 : 1);
  }

  #finish(code: number | undefined): void {
    this.endMs = this.#stage.nowMs;
    this.exitCode = code;
    this.#readValue((value) => this.valueAfter = value);
    this.#end.resolve();
  }
}

/** @param json the output of `serf retained -format=json`. */
export function valueIn(json: string, name: string): string | undefined {
  const { values } = JSON.parse(json) as { values: { name: string; payload: string }[] };
  const value = values.find((each) => each.name === name);
  return value && atob(value.payload);
}
