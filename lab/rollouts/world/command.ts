/** A command that an operator has typed on a host, and what it has printed. */
import { parseGoDuration } from "../../../lib/base/go_duration.ts";
import type { Host, Run } from "./host.ts";
import { Program } from "./program.ts";
import type { Stage } from "./stage.ts";

/** The line of a host in the output of a roll-out. */
export interface Result {
  readonly member: string;
  readonly status: "ok" | "FAILED" | "UNKNOWN";
  readonly text: string;
  readonly atMs: number;
}

export class Command {
  readonly label: string;
  readonly args: readonly string[];
  readonly startMs: number;
  readonly lines: { readonly text: string; readonly atMs: number }[] = [];
  readonly results: Result[] = [];
  endMs = Infinity;
  /** Undefined while it runs, and if it was killed. */
  exitCode: number | undefined;
  /** When an operator first tried to stop it, and from when that is sure to have reached its leader. */
  askedToStopMs = Infinity;
  stoppedMs = Infinity;
  readonly ended: Promise<void>;
  readonly #stage: Stage;
  readonly #program: Program;
  /** The numbers of the runs whose output it has shown. */
  readonly #shown = new Set<number>();

  /** @param line without `serf`. No word has a space, and each flag has the form `-name` or `-name=value`. */
  constructor(stage: Stage, readonly host: Host, readonly line: string, number: number) {
    this.#stage = stage;
    this.label = `$${number}`;
    this.args = line.split(" ");
    this.startMs = stage.nowMs;
    stage.tell(this.label, `${host.name}$ serf ${line}`);
    this.#program = new Program(host, this.args, (text) => this.#onLine(text));
    this.ended = this.#program.ended.then((code) => this.#onEnded(code));
  }

  get isOver(): boolean {
    return this.endMs < Infinity;
  }

  /** True if it can start hosts. */
  get isRollout(): boolean {
    return this.args[0] === "rollout" && !["stop", "watch", "dry-run"].some((name) => this.has(name));
  }

  get name(): string {
    return this.#words[1] ?? "";
  }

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
    this.#program.signal("SIGINT");
  }

  kill(): void {
    this.#stop("is killed");
    this.#program.kill();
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
    this.lines.push({ text, atMs });
    this.#stage.tell(this.label, `| ${text}`, this.values("format").length > 0);
    if (member !== undefined) this.results.push({ member, status: status as Result["status"], text, atMs });
    for (const [, number] of text.matchAll(/run #(\d+) of/g)) this.#shown.add(Number(number));
  }

  #onEnded(code: number | undefined): void {
    const { crash } = this.#program;
    this.endMs = this.#stage.nowMs;
    this.exitCode = code;
    if (crash !== undefined) this.#stage.crashes.push(`${this.label}: ${Deno.inspect(crash)}`);
    if (code !== undefined) this.#stage.tell(this.label, `exits with ${code}`);
  }
}
