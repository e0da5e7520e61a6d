/** Generates the files that `serf init` writes, and validates them together with the existing configuration. */
import type { AgentConfig } from "../../agent/config/agent_config.ts";
import type { ConfigLayer, ConfigValues } from "../../agent/config/config_layer.ts";
import { DEFAULTS, OPTION_ENTRIES } from "../../agent/config/config_layer.ts";
import { readSettings, resolveConfig } from "../../agent/config/config_validate.ts";
import { AssertionError } from "../../base/assert.ts";
import { compareBytewise } from "../../base/go_text.ts";
import { checkFiles, findingText } from "../../daemon/validate/config_faults.ts";
import type { Files, NewFile, Platform } from "../../platform/platform.ts";
import { CommandFailure } from "../command.ts";
import type { Places } from "./places.ts";

export class NewFiles {
  readonly #places: Places;
  readonly #platform: Platform;
  readonly #config: string;
  readonly #keyring: string;

  /**
   * @param chosen the options from the flags and from the secret.
   * @param present those of the existing files. Their snapshot and their history are kept.
   */
  constructor(key: string, chosen: ConfigLayer, present: ConfigValues, places: Places, platform: Platform) {
    this.#places = places;
    this.#platform = platform;
    this.#keyring = `${JSON.stringify([key], null, 2)}\n`;
    this.#config = configText({
      ...chosen,
      keyringFile: places.keyring,
      snapshotPath: present.snapshotPath === "" ? places.snapshot : "",
      historyPath: present.historyPath === "" ? places.history : "",
      rejoinAfterLeave: true,
    });
  }

  /**
   * Makes the checks of `serf validate` as if the files existed.
   * @returns the configuration that the agent would have, and the warnings.
   * @throws {CommandFailure} with a line for each fault.
   */
  async check(): Promise<{ readonly config: AgentConfig; readonly warnings: readonly string[] }> {
    const configPaths = [this.#places.directory];
    const platform = { ...this.#platform, files: this.#preview() };
    const { findings } = await checkFiles(configPaths, platform);
    const faults = findings.filter(({ isWarning }) => isWarning !== true);
    if (faults.length > 0) {
      throw new CommandFailure(
        [...faults.map(findingText), "The agent would not start, so nothing was written"].join("\n"),
      );
    }
    const config = await resolveConfig(readSettings({ configPaths }, platform, ignore), platform, ignore);
    return { config, warnings: findings.map(findingText) };
  }

  /** The keyring comes before the configuration, so that no agent finds one without it. */
  async write(first: readonly NewFile[]): Promise<void> {
    const { config, keyring, user } = this.#places;
    await this.#platform.files.create([
      ...first,
      { path: keyring, text: this.#keyring, mode: 0o600, user },
      // It has no secret, and the service must read it.
      { path: config, text: this.#config, mode: 0o644 },
    ]);
  }

  /** The files of the host, as they will be after {@linkcode write}. */
  #preview(): Files {
    const { files } = this.#platform;
    const { directory, config, keyring } = this.#places;
    const texts = new Map([[config, this.#config], [keyring, this.#keyring]]);
    // On Windows, a path can have both kinds of slashes.
    const textOf = (path: string) => texts.get(files.absolutePath(path));
    const isNew = (path: string) => path === directory || textOf(path) !== undefined;
    const entries = files.stat(directory) === undefined ? [] : files.listDirectory(directory);
    const listed = [...entries, { name: config.split(/[/\\]/).at(-1)!, isDirectory: false }];
    return {
      readText: (path) => textOf(path) ?? files.readText(path),
      stat: (path) =>
        isNew(path) ? { isDirectory: path === directory, isWorldReadable: false } : files.stat(path),
      listDirectory: () => listed.sort((a, b) => compareBytewise(a.name, b.name)),
      absolutePath: (path) => files.absolutePath(path),
      isAllowed: (user, use, path) => files.isAllowed(user, use, path),
      checkLinks: (path) => files.checkLinks(path),
      refusePipes: () => files.refusePipes(),
      writeText: refuseWrite,
      create: refuseWrite,
      checkWritable: (path) => files.checkWritable(path),
      ownDirectory: refuseWrite,
      remove: refuseWrite,
    };
  }
}

/** The file of `-access=group`. */
export function accessFile(path: string, tokenDir: string): NewFile {
  return { path, text: configText({ tokenDir }), mode: 0o644 };
}

/** Leaves out the options that have their default, but not an empty `retry_join`, which shows where addresses go. */
function configText(layer: ConfigLayer): string {
  const entries = OPTION_ENTRIES.flatMap(([field, { key }]) => {
    const value = layer[field];
    if (value === undefined || value === "" || value === DEFAULTS[field]) return [];
    return [[key, value instanceof Map ? Object.fromEntries(value) : value]];
  });
  return `${JSON.stringify(Object.fromEntries(entries), null, 2)}\n`;
}

function refuseWrite(): never {
  throw new AssertionError("a check writes no file");
}

function ignore(): void {}
