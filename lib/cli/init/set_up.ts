/** Prepares a host for a new cluster, or for the cluster of a secret. Writes nothing until all checks have passed. */
import type { AgentConfig } from "../../agent/config/agent_config.ts";
import { readConfigPaths } from "../../agent/config/config_file.ts";
import {
  type ConfigLayer,
  type ConfigValues,
  DEFAULTS,
  mergeLayers,
  OPTION_ENTRIES,
} from "../../agent/config/config_layer.ts";
import type { Invitation } from "../../agent/invitation.ts";
import { keyFingerprint } from "../../agent/diagnosis/key_fingerprint.ts";
import { attempt } from "../../base/attempt.ts";
import { errorText } from "../../base/error_text.ts";
import { decodeGoBase64 } from "../../base/go_base64.ts";
import { unixPath } from "../../base/host_port.ts";
import { printableLine } from "../../base/printable.ts";
import { shellCommand } from "../../base/shell_command.ts";
import type { Files, NewFile } from "../../platform/platform.ts";
import { type CommandContext, CommandFailure, orFail } from "../command.ts";
import { newKey } from "../commands/keygen.ts";
import { accessFile, NewFiles } from "./new_files.ts";
import { findOwnAddress, type OwnAddress } from "./own_address.ts";
import { choosePlaces, type Places } from "./places.ts";
import { keysInFiles, keysOfAgent, type PresentKeys, requireNoCluster } from "./present_cluster.ts";
import { encodeSecret } from "./secret.ts";
import { FAULTS, tryAddresses } from "./try_addresses.ts";

/**
 * @param flagged the options that flags have set.
 * @param invitation undefined for the first host of a cluster.
 * @throws {CommandFailure}
 */
export async function setUp(
  context: CommandContext,
  flagged: ConfigLayer,
  invitation: Invitation | undefined,
): Promise<void> {
  const places = choosePlaces(context.flags.text("dir"), context.platform);
  const work = new SetUp(context, places, flagged, invitation).run().catch((error) => {
    if (!/: (?:permission denied|read-only file system)$/.test(errorText(error))) throw error;
    const advice = places.user === undefined ? "Give -dir a directory of your own" : "Use sudo, or -dir";
    throw new Error(`${errorText(error)}. ${advice}`, { cause: error });
  });
  await orFail("Error setting up this host", work);
}

class SetUp {
  readonly #context: CommandContext;
  readonly #files: Files;
  readonly #places: Places;
  readonly #flagged: ConfigLayer;
  readonly #invitation: Invitation | undefined;

  constructor(
    context: CommandContext,
    places: Places,
    flagged: ConfigLayer,
    invitation: Invitation | undefined,
  ) {
    this.#context = context;
    this.#files = context.platform.files;
    this.#places = places;
    this.#flagged = flagged;
    this.#invitation = invitation;
  }

  async run(): Promise<void> {
    const { directory } = this.#places;
    const facts = this.#files.stat(directory);
    if (facts?.isDirectory === false) {
      throw new CommandFailure(`${directory} is a file. Give -dir a directory`);
    }
    const layer = facts === undefined ? {} : readConfigPaths([directory], this.#files, () => {});
    const present = mergeLayers(DEFAULTS, layer);
    const keys = await this.#findKeys(present, Object.keys(layer).length > 0);
    if (keys !== undefined) return await this.#keep(keys, present);
    requireNoCluster(present, this.#files);
    this.#requireNoFile(this.#places.config, "gives the agent no key");
    this.#requireNoFile(this.#places.keyring, "the configuration does not use it");
    await this.#create(present, layer);
  }

  async #findKeys(present: ConfigValues, isConfigured: boolean): Promise<PresentKeys | undefined> {
    const { config, keyring, user } = this.#places;
    const { flags } = this.#context;
    // A purge of the package removes the keyring, and leaves the configuration.
    if (present.keyringFile === keyring && this.#files.stat(keyring) === undefined) {
      this.#requireNoFile(config, `${keyring} does not`);
    }
    const keys = keysInFiles(present, this.#files);
    // No agent can have started with a directory that has no configuration.
    if (keys !== undefined || user === undefined && !isConfigured) return keys;
    return await keysOfAgent(this.#context, flags.text("rpc-addr") ?? present.rpcAddr);
  }

  #requireNoFile(path: string, fault: string): void {
    if (this.#files.stat(path) === undefined) return;
    throw new CommandFailure(`${path} exists, but ${fault}. Move it away, and repeat this command`);
  }

  /** Returns the file of `-access=group`, if the flag or the secret asks for it and this host is still open. */
  #accessFiles(present: ConfigValues): NewFile[] {
    const { access, directory, tokens } = this.#places;
    const chosen = this.#context.flags.text("access");
    if (present.tokenDir !== "") {
      if (chosen === "open") this.#warn(`'token_dir' was not removed. Edit it in ${directory}`);
      return [];
    }
    const isWanted = chosen === undefined ? this.#invitation?.isRestricted : chosen === "group";
    if (!isWanted) return [];
    if (tokens === undefined) {
      throw new CommandFailure(
        "Access by group needs file modes, which have no effect on Windows. Use -access=open, and set 'rpc_auth'",
      );
    }
    this.#requireNoFile(access, "has no 'token_dir'");
    if (present.rpcAddr.startsWith("unix:") && !/[67]$/.test(present.rpcSocketMode)) {
      this.#warn(
        "The mode of the RPC socket may keep the group out. Set 'rpc_socket_mode' to 0666 to let the tokens decide",
      );
    }
    return [accessFile(access, tokens)];
  }

  /** Changes nothing on a host that has a key, except who may use its agent. */
  async #keep({ source, fingerprints }: PresentKeys, present: ConfigValues): Promise<void> {
    const { config, keyring, snapshot, startCommand } = this.#places;
    const invitation = this.#invitation;
    const wanted = invitation && attempt(() => keyFingerprint(decodeGoBase64(invitation.key)));
    if (invitation !== undefined && !fingerprints.includes(wanted ?? "")) {
      const exit = source === keyring
        ? `remove that file and ${config}`
        : "remove that key and the options to join";
      throw new CommandFailure(
        `This host has another key in ${source}. To use the secret, stop the agent, ${exit}, and repeat this ` +
          `command. If this host moves to another cluster, also remove ${present.snapshotPath || snapshot}*`,
      );
    }
    const differing = firstDifference(this.#flagged, present);
    if (differing !== undefined) {
      this.#warn(`'${differing}' was not changed. Edit it in ${this.#places.directory}`);
    }
    const added = this.#accessFiles(present);
    if (added.length > 0) {
      await this.#files.create(added);
      this.#reportAccess();
      this.#say(`This takes effect when the agent starts again: ${startCommand}`);
      if (!invitation?.isRestricted) {
        this.#say(
          "Do the same on the other hosts. For new hosts, get a new secret with 'serf init -print' after the restart.",
        );
      }
      return;
    }
    this.#say(
      `This host has ${invitation === undefined ? "a" : "this"} key in ${source}. Nothing was changed.`,
    );
    if (source === keyring) this.#say(`If the agent does not use it yet: ${startCommand}`);
    if (invitation === undefined) this.#say("'serf init -print' prints the secret for further hosts.");
  }

  async #create(present: ConfigValues, layer: ConfigLayer): Promise<void> {
    const { platform } = this.#context;
    const places = this.#places;
    const invitation = this.#invitation;
    const key = invitation?.key ?? newKey(platform.random);
    const chosen = {
      ...this.#flagged,
      ...invitation && { profile: invitation.profile, label: invitation.label },
    };
    this.#requireAgreement(chosen, layer);
    const added = this.#accessFiles(present);
    const isRestricted = added.length > 0 || present.tokenDir !== "";
    const files = new NewFiles(
      key,
      { ...chosen, retryJoin: invitation?.addresses ?? [] },
      present,
      places,
      platform,
    );
    const { config, warnings } = await files.check();
    const own = await findOwnAddress(config, platform);
    const faults = invitation === undefined ? [] : await this.#tryKey(invitation);
    await files.write(added);
    for (const line of warnings) platform.ui.err(`${line}\n`);
    for (const text of [...faults, ...isRestricted ? [] : this.#openAccess(config)]) this.#warn(text);
    if (added.length > 0) this.#reportAccess();
    this.#report(own);
    if (invitation !== undefined) return;
    this.#say(`On each further host, run \`${places.joinCommand}\` and paste this secret:`);
    const { profile, label } = config;
    this.#say(encodeSecret({ key, profile, label, addresses: [`${own.address}`], isRestricted }));
  }

  /** Otherwise, the names of the files would decide which value counts. */
  #requireAgreement(chosen: ConfigLayer, layer: ConfigLayer): void {
    const key = firstDifference(chosen, mergeLayers(chosen, layer));
    if (key === undefined) return;
    throw new CommandFailure(
      `A file in ${this.#places.directory} has another value for '${key}'. Remove it there, and repeat this command`,
    );
  }

  /** @returns the warnings. @throws {CommandFailure} if no agent accepts the key, and one has another. */
  async #tryKey(invitation: Invitation): Promise<string[]> {
    const trials = await tryAddresses(invitation, this.#context.platform);
    const warnings = trials.flatMap(({ address, fault }) => fault === undefined ? [] : `${address} ${fault}`);
    const accepting = trials.find(({ fault }) => fault === undefined);
    if (accepting !== undefined) {
      this.#say(`The member at ${accepting.address} accepts the key.`);
      return warnings;
    }
    const refusing = trials.find(({ fault }) => fault === FAULTS.otherKey);
    if (refusing === undefined) {
      return [...warnings, "No member has accepted the key. The agent will keep trying to join"];
    }
    throw new CommandFailure(
      `The agent at ${refusing.address} has another key, so the key of the secret was probably replaced. ` +
        "Get the present secret with 'serf init -print' on a member",
    );
  }

  #openAccess({ access, rpcAddr }: AgentConfig): string[] {
    if (!access.isOpen || unixPath(rpcAddr) !== undefined) return [];
    const { tokens, accessCommand } = this.#places;
    const remedy = tokens === undefined ? "set 'rpc_auth'" : `run: ${accessCommand}`;
    return [`Every user of this host can get the key from the agent, and deploy. To prevent that, ${remedy}`];
  }

  #reportAccess(): void {
    const { access, tokens, user } = this.#places;
    if (user !== undefined) {
      this.#say(`Wrote ${access}. Only root and the group serf can deploy: usermod -aG serf USER`);
      return;
    }
    this.#say(`Wrote ${access}. Only root and the agent's user can deploy.`);
    this.#say(`Their commands need: ${shellCommand("export", { path: `SERF_TOKEN_DIR=${tokens}` })}`);
  }

  #report({ address, others }: OwnAddress): void {
    const { config, keyring, startCommand } = this.#places;
    this.#say(`Wrote ${config} and ${keyring}. This host is ${address.host}.`);
    if (others !== "") {
      this.#say(`It also has ${others}. If the other hosts reach it there, set 'advertise' in ${config}.`);
      if (this.#invitation === undefined) this.#say("Then get a new secret with 'serf init -print'.");
    }
    this.#say(`Start the agent: ${startCommand}`);
  }

  #say(line: string): void {
    this.#context.platform.ui.out(`${printableLine(line)}\n`);
  }

  #warn(text: string): void {
    this.#context.platform.ui.err(`Warning: ${printableLine(text)}\n`);
  }
}

/** Returns the key of the first option that has another value in `actual`. Further tags are no difference. */
function firstDifference(wanted: ConfigLayer, actual: ConfigLayer): string | undefined {
  return OPTION_ENTRIES.find(([field]) => {
    const value = wanted[field];
    if (!(value instanceof Map)) return value !== undefined && value !== actual[field];
    return [...value].some(([name, text]) => actual.tags?.get(name) !== text);
  })?.[1].key;
}
