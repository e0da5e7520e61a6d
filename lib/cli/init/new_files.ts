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
   * @param chosen the options from the flags and the join secret.
   * @param present the options from the existing files. Their snapshot and history paths are kept.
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
   * Runs the checks of `serf validate` as if the new files existed.
   * @returns the configuration that the agent would have, and any warnings.
   * @throws {CommandFailure} with one line per error.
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

  /** Writes the keyring before the config file, so that an agent never finds the config without its keyring. */
  async write(first: readonly NewFile[]): Promise<void> {
    const { config, keyring, user } = this.#places;
    await this.#platform.files.create([
      ...first,
      { path: keyring, text: this.#keyring, mode: 0o600, user },
      // The config file is world-readable, because it contains no secrets and the service must be able to read it.
      { path: config, text: this.#config, mode: 0o644 },
    ]);
  }

  /** Returns a read-only view of the host's files as they will be after {@linkcode write}. */
  #preview(): Files {
    const { files } = this.#platform;
    const { directory, config, keyring } = this.#places;
    const texts = new Map([[config, this.#config], [keyring, this.#keyring]]);
    // Normalize the path, because Windows paths can mix slashes and backslashes.
    const textOf = (path: string) => texts.get(files.absolutePath(path));
    const isNew = (path: string) => path === directory || textOf(path) !== undefined;
    const entries = files.stat(directory) === undefined ? [] : files.listDirectory(directory);
    const listed = [...entries, { name: config.split(/[/\\]/).at(-1)!, isDirectory: false }];
    return {
      readText: (path, encoding) => textOf(path) ?? files.readText(path, encoding),
      stat: (path) =>
        isNew(path)
          ? { isDirectory: path === directory, isFile: path !== directory, isWorldReadable: false }
          : files.stat(path),
      listDirectory: () => listed.sort((a, b) => compareBytewise(a.name, b.name)),
      absolutePath: (path) => files.absolutePath(path),
      isAllowed: (user, use, path) => files.isAllowed(user, use, path),
      checkLinks: (path) => files.checkLinks(path),
      refusePipes: () => files.refusePipes(),
      writeText: refuseWrite,
      create: refuseWrite,
      checkWritable: (path) => files.checkWritable(path),
      ownDirectory: refuseWrite,
      makePrivate: refuseWrite,
      remove: refuseWrite,
    };
  }
}

/** Returns the config file that `-access=group` adds. */
export function accessFile(path: string, tokenDir: string): NewFile {
  return { path, text: configText({ tokenDir }), mode: 0o644 };
}

/** Omits options that have their default value. An empty `retry_join` is kept to show users where to add addresses. */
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
