/**
 * Keeps track of deployment scripts across agent restarts. Outside systemd and containers, a script can outlive its
 * agent. For the next agent, such a _survivor_ still occupies its handler's queue, and still needs its files. See
 * event-rules.md.
 */
import { type Logger, LogLevel } from "../base/ports.ts";
import { printableLine } from "../base/printable.ts";
import { listOf, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";
import { shellCommand } from "../base/shell_command.ts";
import { Timer } from "../base/timer_heap.ts";
import type { Platform } from "../platform/platform.ts";
import type { ExtraFile } from "../support/extra_file.ts";
import type { EventHandler } from "./event_handler.ts";
import { hashScript } from "./saved_records.ts";
import type { ScriptRun } from "./script_queue.ts";
import type { ScriptStart } from "./script_stats.ts";

const KEY = "files in use";
const POLL_MS = 1_000;
/** The resolution of the host's uptime. */
const UPTIME_STEP_MS = 1_000;

const SCRIPT = objectOf({
  pid: NUMBER,
  /** Tells the process from a later one with the same ID. Old entries lack this field and the next three. */
  identity: TEXT,
  event: TEXT,
  /** See {@linkcode hashScript}. */
  handler: TEXT,
  /** 0 for none. */
  timeoutMs: NUMBER,
  /** The name of the directory with its files, or "". */
  copy: TEXT,
  /** The host's uptime when the process started. */
  uptimeMs: NUMBER,
}, ["identity", "event", "handler", "timeoutMs"]);
type Script = Of<typeof SCRIPT>;

interface Survivor {
  readonly script: Script;
  readonly start: ScriptStart;
  readonly hasStartedAgent: boolean;
  readonly exit: PromiseWithResolvers<void>;
  /** `killing` lasts until its whole process group is gone. */
  state: "running" | "killing" | "killed";
}

export type SurvivorPlatform = Pick<Platform, "clock" | "uptimeMs" | "findScript" | "killScript">;

export class SurvivingScripts {
  /** Called when a survivor has exited. */
  onExit: () => void = () => {};
  readonly #platform: SurvivorPlatform;
  readonly #extras: ExtraFile;
  readonly #logger: Logger;
  readonly #timer = new Timer(() => this.#poll());
  /** Both sets are bounded by the handlers' `parallel` options. */
  readonly #own = new Set<Script>();
  readonly #survivors = new Set<Survivor>();
  #isClosed = false;

  constructor(platform: SurvivorPlatform, extras: ExtraFile, logger: Logger) {
    this.#platform = platform;
    this.#extras = extras;
    this.#logger = logger;
    for (const script of extras.get(KEY, listOf(SCRIPT)) ?? []) {
      const found = this.#find(script);
      if (found === undefined) continue;
      const { hasStartedAgent } = found;
      const atMs = platform.clock.nowMs() - (platform.uptimeMs() - script.uptimeMs);
      const start = { atMs, isDeployment: true, event: `user:${script.event}` };
      this.#survivors.add({
        script,
        start,
        hasStartedAgent,
        exit: Promise.withResolvers(),
        state: "running",
      });
      if (script.event === undefined) continue;
      const command = shellCommand("serf rollout -stop -kill", { name: script.event });
      this.#log(script, `is still running. Later deployments wait for it. To kill it, run \`${command}\``);
    }
    this.#store();
    if (this.#survivors.size > 0) platform.clock.arm(this.#timer, POLL_MS);
  }

  /**
   * Records a command of a deployment's run.
   * @returns `saved` resolves when the next agent would know of the command, or if the disk has failed. Call `remove`
   *   when the command has exited.
   */
  add(
    pid: number,
    { handler, event, watcher }: ScriptRun,
  ): { saved: Promise<unknown>; remove(): void } | undefined {
    const identity = this.#platform.findScript?.(pid)?.identity;
    if (identity === undefined || event.type !== "user") return undefined;
    const script = {
      pid,
      identity,
      event: event.name,
      handler: hashScript(handler.script),
      timeoutMs: handler.timeoutMs,
      copy: watcher?.files?.()?.path.split(/[/\\]/).at(-1) ?? "",
      uptimeMs: this.#platform.uptimeMs(),
    };
    this.#own.add(script);
    this.#store();
    const remove = () => {
      this.#own.delete(script);
      this.#store();
    };
    return { saved: this.#extras.save(), remove };
  }

  has(event: string): boolean {
    return this.#of(event).length > 0;
  }

  /**
   * True if a handler must not start for this event. A survivor whose command is no longer configured blocks every
   * handler, because the command may have been edited.
   * @param isPlain true for a plain event. It doesn't wait for a script that has started this agent, because that
   *   script may be running the agent in the foreground, and no command would show the wait.
   */
  blocks(
    event: string,
    handler: EventHandler,
    configured: readonly EventHandler[],
    isPlain = false,
  ): boolean {
    const isOwn = (hash: string | undefined) =>
      hash === hashScript(handler.script) || !configured.some(({ script }) => hash === hashScript(script));
    return this.#of(event).filter(({ script, hasStartedAgent }) =>
      isOwn(script.handler) && !(isPlain && hasStartedAgent)
    ).length >= handler.parallel;
  }

  /** The start of a command's oldest survivor, for the agent's report. */
  startOf(command: string): ScriptStart | undefined {
    return this.#survivors.values().find(({ script }) => script.handler === hashScript(command))?.start;
  }

  /** Kills the survivors of an event. @returns false if there are none. */
  kill(event: string): boolean {
    for (const survivor of this.#of(event)) this.#kill(survivor, "on request");
    return this.has(event);
  }

  /** @returns a promise that resolves when no survivor uses this copy any more; undefined if none uses it now. */
  untilUnused(copy: string): Promise<void> | undefined {
    return this.#survivors.values().find(({ script }) => script.copy === copy)?.exit.promise;
  }

  /** The scripts that are still running are left to the next agent. */
  close(): void {
    this.#isClosed = true;
    this.#platform.clock.disarm(this.#timer);
  }

  #of(event: string): Survivor[] {
    return [...this.#survivors].filter(({ script }) => script.event === event);
  }

  #find({ pid, identity, uptimeMs }: Script) {
    const found = this.#platform.findScript?.(pid);
    const isSame = identity === undefined
      ? uptimeMs <= this.#platform.uptimeMs()
      : identity === found?.identity;
    return isSame ? found : undefined;
  }

  #poll(): void {
    for (const survivor of this.#survivors) {
      const { script, state, exit } = survivor;
      if (state === "killing") continue;
      if (this.#find(script) === undefined) {
        this.#survivors.delete(survivor);
        this.#store();
        if (script.event !== undefined) this.#log(script, "has exited");
        exit.resolve();
        this.onExit();
      } else if (state === "running" && this.#isOverdue(script)) this.#kill(survivor, "after its timeout");
    }
    if (this.#survivors.size > 0) this.#platform.clock.arm(this.#timer, POLL_MS);
  }

  #isOverdue({ timeoutMs = 0, uptimeMs }: Script): boolean {
    return timeoutMs > 0 && this.#platform.uptimeMs() >= uptimeMs + timeoutMs + UPTIME_STEP_MS;
  }

  #kill(survivor: Survivor, why: string): void {
    // Look again, because the process ID may have been reused since the last poll.
    if (survivor.state === "killing" || this.#find(survivor.script) === undefined) return;
    survivor.state = "killing";
    this.#log(survivor.script, `is being killed ${why}`);
    void this.#platform.killScript!(survivor.script.pid).then(() => survivor.state = "killed");
  }

  #store(): void {
    if (this.#isClosed) return;
    const scripts = [...this.#survivors.values().map(({ script }) => script), ...this.#own];
    this.#extras.set(KEY, scripts.length === 0 ? undefined : scripts);
  }

  #log({ event = "", pid }: Script, text: string): void {
    const subject = `A handler for '${printableLine(event)}' from before the restart (PID ${pid})`;
    this.#logger.log(LogLevel.warn, `agent: ${subject} ${text}`);
  }
}
