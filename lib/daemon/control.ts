/**
 * Manages signal handling, config reloads and periodic diagnostics for a running agent. See interfaces.md 2.11 and
 * 2.12.
 */
import type { AgentSettings } from "../agent/config/agent_config.ts";
import { waitAtMost } from "../support/timing.ts";
import { diagnoseRegularly } from "./regular_diagnosis.ts";
import { serveReloads } from "./reload_socket.ts";
import { Reloader } from "./reloader.ts";
import { SIGNAL_TEXTS, type SignalWatch } from "./signals.ts";
import { errorText } from "../base/error_text.ts";
import { Timer } from "../base/timer_heap.ts";
import type { AgentProcess } from "./listeners.ts";

/** The time limit for a graceful leave. After this time, the agent exits even if it has not left. */
const GRACEFUL_TIMEOUT_MS = 3_000;
/**
 * How long SIGINT and SIGTERM wait for a reload triggered by an earlier SIGHUP, since it may change whether the agent
 * leaves. A reload that takes longer is waiting for a disk, DNS or gossip.
 */
const RELOAD_WAIT_MS = 1_000;

/**
 * Reacts to the signals that the process of an agent receives:
 *
 * ```
 * SIGHUP             reload the configuration
 * SIGINT, SIGTERM    leave the cluster if this is configured, then exit
 * ```
 */
export class AgentControl {
  readonly #process: AgentProcess;
  readonly #end = Promise.withResolvers<number>();
  readonly #started = Promise.withResolvers<void>();
  readonly #reloader: Reloader;
  /** The reload triggered by the latest SIGHUP. Undefined before the first SIGHUP, and during shutdown. */
  #lastReload: Promise<unknown> | undefined;

  constructor(process: AgentProcess) {
    this.#process = process;
    this.#reloader = new Reloader(process, this.#started.promise);
    process.agent.reload = () => this.#reloader.reload();
  }

  /** The settings from startup, or from the last successful reload. */
  get settings(): AgentSettings {
    return this.#reloader.settings;
  }

  /** Makes {@linkcode run} return the exit code `code`. Does nothing if the agent is already ending. */
  end(code: number): void {
    this.#end.resolve(code);
  }

  /** Handles signals until the agent must exit. @returns the exit code. */
  async run(signals: SignalWatch): Promise<number> {
    this.#started.resolve();
    // Don't await the socket here: startup is not over until the first call to `signals.next()`.
    const socket = serveReloads(this.#process);
    const endDiagnoses = diagnoseRegularly(this.#process);
    try {
      return await this.#handle(signals);
    } finally {
      this.#lastReload = undefined;
      endDiagnoses();
      (await socket)?.close();
    }
  }

  async #handle(signals: SignalWatch): Promise<number> {
    const { agent, platform: { clock }, service } = this.#process;
    // The agent exits if another node takes its name. Exit code 1 makes the service manager restart the agent. By then,
    // the host may have a new name.
    void agent.finished.then(() => this.end(service.isPresent && agent.hasLostName ? 1 : 0));
    for (;;) {
      const cause = await Promise.race([signals.next(), this.#end.promise]);
      if (typeof cause === "number") return cause;
      this.#process.say(`Caught signal: ${SIGNAL_TEXTS[cause]}`);
      if (cause === "SIGHUP") {
        this.#beginReload();
        continue;
      }
      if (this.#lastReload !== undefined) await waitAtMost(clock, this.#lastReload, RELOAD_WAIT_MS);
      const code = leavesAt(this.#reloader.settings)[cause] ? await this.#leave(signals) : 1;
      // With a service manager, the exit code after a signal is 0, because the manager would report 1 as a failure.
      return service.isPresent ? 0 : code;
    }
  }

  /** Reloads in the background, so that further signals are handled. Tells the service manager when the last reload ends. */
  #beginReload(): void {
    const { service } = this.#process;
    const reload = service.reloading().then(() => this.#reloader.reload());
    this.#lastReload = reload;
    reload.then(() => {
      if (this.#lastReload === reload) service.ready();
    }, this.#end.reject);
  }

  /**
   * Makes the agent leave the cluster. Waits until it has left, but at most for {@linkcode GRACEFUL_TIMEOUT_MS}. A
   * second SIGINT or SIGTERM ends the wait.
   * @returns the exit code: 0 if the agent has left in time, else 1.
   */
  async #leave(signals: SignalWatch): Promise<number> {
    const { agent, platform: { clock }, say } = this.#process;
    say("Gracefully shutting down agent...");
    const { promise, resolve } = Promise.withResolvers<number>();
    let isOver = false;
    const timer = new Timer(() => resolve(1));
    clock.arm(timer, GRACEFUL_TIMEOUT_MS);
    void signals.nextEnd().then(() => resolve(1));
    agent.leave().then(() => resolve(0), (error) => {
      // After the wait, the agent shuts down, and an unfinished leave fails. This error is expected, and is not shown.
      if (!isOver) say(`Error: ${errorText(error)}`);
    });
    const code = await promise;
    isOver = true;
    clock.disarm(timer);
    return code;
  }
}

/** For each signal, true if the agent leaves the cluster before it exits. */
function leavesAt({ skipLeaveOnInterrupt, leaveOnTerminate }: AgentSettings) {
  return { SIGINT: !skipLeaveOnInterrupt, SIGTERM: leaveOnTerminate };
}
