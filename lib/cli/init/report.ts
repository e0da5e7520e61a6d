/** What `serf init` prints about the files that it has written. */
import { DEFAULT_CLUSTER, DEFAULT_RPC_ADDRESS } from "../../access/clusters.ts";
import type { Invitation } from "../../agent/invitation.ts";
import { printableLine } from "../../base/printable.ts";
import { shellWord } from "../../base/shell_command.ts";
import type { Platform, Ui } from "../../platform/platform.ts";
import type { OwnAddress } from "./own_address.ts";
import type { Places } from "./places.ts";
import { encodeSecret } from "./secret.ts";

export class Report {
  readonly #ui: Ui;
  readonly #isWindows: boolean;
  readonly #places: Places;

  constructor({ ui, runtime }: Platform, places: Places) {
    this.#ui = ui;
    this.#isWindows = runtime.os === "windows";
    this.#places = places;
  }

  say(line: string): void {
    this.#ui.out(`${printableLine(line)}\n`);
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

  /** Without the service, commands find neither the address nor the tokens by themselves. */
  variables(rpcAddr: string, hasTokens: boolean): void {
    const { tokens, user } = this.#places;
    if (user !== undefined || !hasTokens && rpcAddr === DEFAULT_RPC_ADDRESS) return;
    const variables = Object.entries({ SERF_RPC_ADDR: rpcAddr, ...hasTokens && { SERF_TOKEN_DIR: tokens! } });
    const assignments = variables.map(([name, value]) => `${name}=${shellWord(value) ?? "VALUE"}`).join(" ");
    this.say(`Commands need: ${this.#isWindows ? "set" : "export"} ${assignments}`);
  }

  files({ address, others }: OwnAddress, isFirstHost: boolean): void {
    const { cluster, config, keyring, printCommand, startCommand, user } = this.#places;
    this.say(`Wrote ${config} and ${keyring}. This host is ${address.host}.`);
    if (others !== "") {
      this.say(`It also has ${others}. If the other hosts reach it there, set 'advertise' in ${config}.`);
      if (isFirstHost) this.say(`Then get a new secret with '${printCommand}'.`);
    }
    if (cluster !== DEFAULT_CLUSTER) {
      this.say(
        `The cluster '${cluster}' uses the port ${address.port}. Open it for UDP and TCP between its members.`,
      );
      if (user !== undefined) this.say(`Commands need -cluster=${cluster}, or SERF_CLUSTER=${cluster}.`);
    }
    this.say(`Start the agent: ${startCommand}`);
  }

  secret(invitation: Invitation): void {
    this.say(`On each further host, run \`${this.#places.joinCommand}\` and paste this secret:`);
    this.say(encodeSecret(invitation));
  }
}
