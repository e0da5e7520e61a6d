/** Reports the files that `serf init` wrote. */
import type { AgentConfig } from "../../agent/config/agent_config.ts";
import { DEFAULT_CLUSTER, DEFAULT_RPC_ADDRESS, unitOf } from "../../access/clusters.ts";
import { DEFAULT_PORT } from "../../agent/config/address_choice.ts";
import type { Invitation } from "../../agent/invitation.ts";
import { printableLine } from "../../base/printable.ts";
import { shellWord } from "../../base/shell_command.ts";
import type { Ui } from "../../platform/platform.ts";
import type { CommandContext } from "../command.ts";
import { readFormat } from "../output.ts";
import type { OwnAddress } from "./own_address.ts";
import type { Places } from "./places.ts";
import { encodeSecret } from "./secret.ts";

/** What `-format=json` reports about the agent, in addition to its systemd unit. */
interface Outcome {
  /** True if a file was written. */
  readonly changed: boolean;
  /** True unless the running agent is known to use the files. */
  readonly restart: boolean;
}

export class Report {
  readonly isJson: boolean;
  readonly #ui: Ui;
  readonly #isWindows: boolean;
  readonly #places: Places;
  /** The lines that {@linkcode end} prints as JSON. */
  readonly #messages: string[] = [];
  #secret: string | undefined = undefined;

  constructor({ flags, platform: { ui, runtime } }: CommandContext, places: Places) {
    this.isJson = readFormat(flags) === "json";
    this.#ui = ui;
    this.#isWindows = runtime.os === "windows";
    this.#places = places;
  }

  say(line: string): void {
    if (this.isJson) this.#messages.push(printableLine(line));
    else this.#ui.out(`${printableLine(line)}\n`);
  }

  /** Prints the JSON, if requested. Each field and message gets its own line, because install.sh relies on that. */
  end(outcome: Outcome): void {
    if (!this.isJson) return;
    const { cluster, user } = this.#places;
    const unit = user === undefined ? undefined : unitOf(cluster);
    const result = { unit, ...outcome, secret: this.#secret, messages: this.#messages };
    this.#ui.out(`${JSON.stringify(result, null, 2)}\n`);
  }

  /** Prints the command that restarts the agent. For a systemd service, JSON output gives the unit name instead. */
  restart(reason: string, rpcAddr: string, command = this.#places.restartCommand): void {
    const { cluster, user } = this.#places;
    if (this.isJson && user !== undefined) return;
    // Handlers inherit the address. Without it, their `serf` commands would act on the agent at the default address.
    const isFound = user !== undefined || cluster !== DEFAULT_CLUSTER || rpcAddr === DEFAULT_RPC_ADDRESS;
    const prefix = isFound || this.#isWindows ? "" : `env SERF_RPC_ADDR=${shellWord(rpcAddr) ?? "VALUE"} `;
    this.say(`${reason}: ${prefix}${command}`);
  }

  warn(text: string): void {
    this.#ui.err(`Warning: ${printableLine(text)}\n`);
  }

  access(): void {
    const { access, user } = this.#places;
    const who = user === undefined
      ? "the agent's user can deploy."
      : "the group serf can deploy: usermod -aG serf USER";
    this.say(`Wrote ${access}. Only root and ${who}`);
  }

  /** Prints the environment variables that commands need to find the agent and its tokens without the service. */
  variables(rpcAddr: string, hasTokens: boolean): void {
    const { tokens, user } = this.#places;
    if (user !== undefined || !hasTokens && rpcAddr === DEFAULT_RPC_ADDRESS) return;
    const variables = Object.entries({ SERF_RPC_ADDR: rpcAddr, ...hasTokens && { SERF_TOKEN_DIR: tokens! } });
    const assignments = variables.map(([name, value]) => `${name}=${shellWord(value) ?? "VALUE"}`).join(" ");
    this.say(`Commands need: ${this.#isWindows ? "set" : "export"} ${assignments}`);
  }

  provenAddress({ address }: OwnAddress, instead: OwnAddress): void {
    this.say(
      `This host reached the cluster from ${address.host}, so 'advertise' is set to that address instead of ` +
        `${instead.address.host}.`,
    );
  }

  files(
    { address, others }: OwnAddress,
    { bind, rpcAddr }: Pick<AgentConfig, "bind" | "rpcAddr">,
    isFirstHost: boolean,
  ): void {
    const { cluster, config, keyring, printCommand, startCommand, user } = this.#places;
    this.say(`Wrote ${config} and ${keyring}. This host is ${address.host}.`);
    if (others !== "") {
      this.say(
        `Other addresses: ${others}. If the other hosts should use one of these, set 'advertise' in ${config}.`,
      );
      if (isFirstHost) this.say(`Then get a new secret with '${printCommand}'.`);
    }
    if (cluster !== DEFAULT_CLUSTER) {
      this.say(
        `The cluster '${cluster}' uses the port ${address.port}. Allow UDP and TCP on this port between its members.`,
      );
      if (user !== undefined) this.say(`Commands need -cluster=${cluster}, or SERF_CLUSTER=${cluster}.`);
    } else if (bind.port !== DEFAULT_PORT) {
      this.say(
        `This host uses the port ${address.port}. Allow UDP and TCP on this port between the members.`,
      );
    }
    this.restart("Start the agent", rpcAddr, startCommand);
  }

  secret(invitation: Invitation): void {
    // install.sh matches the start of this line.
    this.say(`On each further host, run \`${this.#places.joinCommand}\` and paste this secret:`);
    this.#secret = encodeSecret(invitation);
    this.say(this.#secret);
  }
}
