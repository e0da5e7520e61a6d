/**
 * Manages an agent's tags. Some are set by the user and saved in the tags file. Others are published by health checks.
 */
import { attempt } from "../base/attempt.ts";
import { errorText } from "../base/error_text.ts";
import { StateError } from "../base/errors.ts";
import type { JsonObject } from "../base/go_json.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { tagsOf } from "../base/service_copy.ts";
import { AFTER_LEAVE } from "../base/recognized_texts.ts";
import type { Files, Platform } from "../platform/platform.ts";
import type { Serf } from "../serf/serf.ts";
import type { CheckSpec, Tags } from "../checks/check_spec.ts";
import { HostServices, loadChecks, type ServicesContext } from "../checks/host_services.ts";
import type { AgentConfig } from "./config/agent_config.ts";
import type { DiskWatch } from "../support/disk_watch.ts";
import { checkTagsLength, differsFromTagsFile, writeTagsFile } from "./tags_file.ts";
import { finished } from "../support/timing.ts";

type TagsConfig = Pick<AgentConfig, "protocol" | "tagsFile" | "snapshotPath">;

export interface TagsListener extends Pick<ServicesContext, "record" | "onUndrain"> {
  /** Called shortly after any change to the tags, the checks or the check states. */
  onChanged(): void;
}

/**
 * Parses and validates the configured health checks.
 * @throws {ConfigError} if a check is invalid, or publishes a tag that conflicts with the user-defined tags (`own`).
 */
export async function readChecks(
  { checks, protocol }: Pick<AgentConfig, "checks" | "protocol">,
  own: Tags,
  files: Files,
): Promise<CheckSpec[]> {
  if (checks.length === 0) return [];
  const { parseChecks, validateTags } = await loadChecks();
  const specs = parseChecks(checks, files);
  validateTags(specs, own, protocol);
  return specs;
}

export class AgentTags {
  readonly services: HostServices;
  readonly #config: TagsConfig;
  readonly #platform: Platform;
  readonly #disk: DiskWatch;
  readonly #logger: Logger;
  #own: Tags;
  /** The running Serf node and its listener. Both are undefined until {@linkcode start} is called. */
  #serf: Serf | undefined = undefined;
  #listener: TagsListener | undefined = undefined;
  /** Settles when the latest tag broadcast finishes. */
  #sent = Promise.resolve();
  /** The service state that was last broadcast, as JSON. */
  #sentNews = "";

  /** @param config if `config.snapshotPath` is empty, health check results and drains are not saved to disk. */
  constructor(own: Tags, config: TagsConfig, platform: Platform, disk: DiskWatch, logger: Logger) {
    this.#own = own;
    this.#config = config;
    this.#platform = platform;
    this.#disk = disk;
    this.#logger = logger;
    this.services = new HostServices({
      platform,
      disk,
      logger,
      publish: () => this.#publish(),
      requireAlive: () => this.#requireAlive(),
      record: (...change) => this.#listener?.record(...change),
      onUndrain: (targets) => this.#listener?.onUndrain(targets),
    }, config.snapshotPath);
  }

  /** The user-defined tags, plus the tags published by passing health checks. */
  get all(): Tags {
    return this.services.checks === undefined
      ? this.#own
      : new Map([...this.#own, ...tagsOf(this.services.copies)]);
  }

  /**
   * Loads the saved health check results, so that passing checks can publish their tags immediately after a restart.
   * Call this before {@linkcode start}.
   *
   * Results are loaded even if `specs` is empty, to detect checks that were removed while the agent was down.
   */
  async restore(specs: readonly CheckSpec[]): Promise<void> {
    const { snapshotPath } = this.#config;
    const hadChecks = () =>
      snapshotPath !== "" && attempt(() => this.#platform.files.stat(`${snapshotPath}.checks`));
    if (specs.length > 0 || hadChecks()) await this.services.open(specs);
  }

  /** Starts running the health checks. */
  start(serf: Serf, listener: TagsListener): void {
    this.#serf = serf;
    this.#listener = listener;
    this.#sentNews = JSON.stringify(this.services.news);
    this.services.start();
  }

  stop(): void {
    this.services.stop(this.#serf?.state === "left" || this.#serf?.state === "leaving");
  }

  /**
   * Removes the tags in `remove`, then adds or updates the tags in `set`. Writes the tags file before gossiping the
   * change.
   * @throws {Error} if the change is rejected: `Encoded length of tags exceeds limit of 512 bytes`,
   *   `The tag 'web' belongs to the check ...` or `Failed to write tags file: ...`.
   * @throws {Error} `timeout waiting for update broadcast`. The change still takes effect.
   * @throws {StateError} after leave or shutdown. The change to the tags file is not rolled back.
   */
  set(set: Tags, remove: readonly string[]): Promise<void> {
    return this.#change(() => {
      this.services.checks?.rejectCheckTags([...set.keys(), ...remove]);
      const tags = new Map(this.#own);
      for (const key of remove) tags.delete(key);
      return new Map([...tags, ...set]);
    });
  }

  /**
   * Applies the tags and health checks from a reloaded configuration. Both change in one step, so the user can move a
   * tag from the `tags` option to a health check, or back.
   * @param tags if empty, the tags in the tags file are kept. (HashiCorp's agent removes them from the file.)
   * @throws the same errors as {@linkcode set}.
   */
  async reload(tags: Tags, checks: readonly JsonObject[]): Promise<void> {
    const specs = await readChecks({ checks, protocol: this.#config.protocol }, tags, this.#platform.files);
    if (specs.length > 0) await this.services.open([]);
    const keepsOwn = this.#config.tagsFile !== "" && tags.size === 0;
    if (!keepsOwn || this.services.checks !== undefined) {
      await this.#change(() => keepsOwn ? this.#own : tags, specs);
    }
  }

  /** True if the tags file has other tags than the user-defined ones, and not because the agent is writing it. */
  isFileEdited(): boolean {
    const { tagsFile } = this.#config;
    if (tagsFile === "" || this.#disk.isWriting(tagsFile)) return false;
    return attempt(() => differsFromTagsFile(tagsFile, this.#own, this.#platform.files)) ?? false;
  }

  /**
   * Updates the user-defined tags, and optionally the health checks. Updates run one at a time, so they can't overwrite
   * each other.
   * @param change returns the new user-defined tags. Called after all earlier updates have been written.
   * @param specs the new health checks, or undefined to keep the current ones.
   */
  async #change(change: () => Tags, specs?: readonly CheckSpec[]): Promise<void> {
    const { protocol, tagsFile } = this.#config;
    const newTags = (): Tags => {
      const tags = change();
      // Validate before writing: oversized tags in the file would prevent the agent from starting.
      checkTagsLength(tags, protocol & 0xff);
      this.services.checks?.validateTags(tags, protocol, specs);
      return tags;
    };
    const apply = (tags: Tags): Promise<void> => {
      this.#requireAlive();
      if (specs !== undefined) this.services.checks?.replace(specs, this.all);
      this.#own = tags;
      return this.#gossip();
    };
    if (tagsFile === "") return await apply(newTags());
    let gossiped: Promise<void> | undefined;
    await this.#disk.enqueue(tagsFile, async () => {
      const tags = newTags();
      if (tags !== this.#own) await this.#write(tags);
      // Not awaited here, so that the broadcast doesn't block the next change.
      gossiped = apply(tags);
    });
    await gossiped;
  }

  #write(tags: Tags): Promise<void> {
    return writeTagsFile(this.#config.tagsFile, tags, this.#platform.files).catch((error) => {
      this.#logger.log(LogLevel.error, `agent: ${errorText(error)}`);
      throw error;
    });
  }

  #requireAlive(): void {
    if (this.#serf?.state !== "alive") throw new StateError(`Tags can't be set ${AFTER_LEAVE}`);
  }

  /**
   * Broadcasts this host's service states and failed deployments, unless the same information was already sent
   * successfully.
   */
  #publish(): Promise<void> {
    const isSame = JSON.stringify(this.services.news) === this.#sentNews;
    return isSame ? this.#sent.catch(() => this.#gossip()) : this.#gossip();
  }

  #gossip(): Promise<void> {
    const { all, services: { news } } = this;
    this.#sentNews = JSON.stringify(news);
    this.#sent = finished((done) => this.#serf!.setTags(all, done, news.copies, news.failedRuns));
    // Defer the callback, because it may change which services are in DNS. Doing that during a tag update is unsafe.
    queueMicrotask(() => this.#listener?.onChanged());
    return this.#sent;
  }
}
