/** Handles the signals that a running agent receives. See interfaces.md 2.11 and 2.12. */
import type { AgentSettings } from "../agent/config/agent_config.ts";
import { ConfigError } from "../agent/config/config_error.ts";
import { warnOfHandlers } from "./validate/command_faults.ts";
import { configFailure } from "./validate/config_failure.ts";
import { readSettings, requireLogLevel } from "../agent/config/config_validate.ts";
import { checkLosses, checkReload, reloadSerf, restartKeys } from "./reload.ts";
import { SIGNAL_TEXTS, type SignalWatch } from "./signals.ts";
import { LogLevel } from "../base/ports.ts";
import { errorText } from "../base/error_text.ts";
import { Timer } from "../base/timer_heap.ts";
import type { AgentProcess } from "./services.ts";

/** The time limit for a graceful leave. After this time, the agent exits even if it has not left. */
const GRACEFUL_TIMEOUT_MS = 3_000;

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
  /** The settings of the start, or of the last reload that was applied. */
  #settings: AgentSettings;

  constructor(process: AgentProcess) {
    this.#process = process;
    this.#settings = process.settings;
  }

  /** Makes {@linkcode run} return the exit code `code`. Does nothing if the agent is already ending. */
  end(code: number): void {
    this.#end.resolve(code);
  }

  /** Handles signals until the agent must exit. @returns the exit code. */
  async run(signals: SignalWatch): Promise<number> {
    const { agent, service } = this.#process;
    // If another node takes the agent's name, the agent ends. The exit code 1 makes the service manager start the agent
    // again. By then, the host may have a new name.
    void agent.finished.then(() => this.end(service.isPresent && agent.hasLostName ? 1 : 0));
    for (;;) {
      const cause = await Promise.race([signals.next(), this.#end.promise]);
      if (typeof cause === "number") return cause;
      this.#process.say(`Caught signal: ${SIGNAL_TEXTS[cause]}`);
      if (cause === "SIGHUP") {
        await service.reloading();
        await this.#reload();
        service.ready();
        continue;
      }
      const code = leavesAt(this.#settings)[cause] ? await this.#leave(signals) : 1;
      // With a service manager, the exit code after a signal is 0, because the manager would report 1 as a failure.
      return service.isPresent ? 0 : code;
    }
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

  /**
   * Reads the configuration files again, and checks the whole configuration. If it has a fault, or would open the
   * agent, nothing changes. Otherwise, applies the options that can change at run time.
   */
  async #reload(): Promise<void> {
    const { agent, commandLine, config, logger, platform, say } = this.#process;
    say("Reloading configuration...");
    try {
      const settings = readSettings(commandLine, platform, say);
      checkLosses(this.#settings, settings);
      await checkReload(this.#process.settings, settings, platform);
      reloadSerf(agent, settings);
      logger.level = requireLogLevel(settings.logLevel);
      for (const file of this.#settings.configFiles.filter((file) => !settings.configFiles.includes(file))) {
        say(`The configuration file '${file}' is gone. Its options no longer apply`, LogLevel.warn);
      }
      this.#settings = settings;
      agent.handlers.replace(settings.eventHandlers);
      config.access.replace(settings.access);
      await this.#reloadTags(settings.tags);
      void warnOfHandlers(settings.eventHandlers, agent.serf.tags, platform, logger);
      const keys = restartKeys(this.#process.settings, settings);
      if (keys.length > 0) say(`A restart is needed to change: ${keys.join(", ")}`);
      if (settings.credentials.length > 0) {
        say(`A restart is needed to change the systemd credentials: ${settings.credentials.join(", ")}`);
      }
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      for (const line of await configFailure(error, commandLine, platform)) say(line, LogLevel.error);
      say("Failed to reload configs", LogLevel.error);
      say("The agent keeps its old configuration", LogLevel.error);
    }
  }

  /**
   * Gives the agent the tags of the new configuration. If the configuration has no tags, the tags in the tags file are
   * kept. HashiCorp's agent removes them from the file. If the change of the tags fails, the other new options still
   * apply.
   */
  async #reloadTags(tags: ReadonlyMap<string, string>): Promise<void> {
    const { agent, config, say } = this.#process;
    if (config.tagsFile !== "" && tags.size === 0) return;
    try {
      await agent.replaceTags(tags);
    } catch (error) {
      say(`Failed to update tags: ${errorText(error)}`, LogLevel.error);
    }
  }
}

/** For each signal, true if the agent leaves the cluster before it exits. */
function leavesAt({ skipLeaveOnInterrupt, leaveOnTerminate }: AgentSettings) {
  return { SIGINT: !skipLeaveOnInterrupt, SIGTERM: leaveOnTerminate };
}
