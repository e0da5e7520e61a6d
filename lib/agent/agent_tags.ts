/**
 * Manages an agent's tags. Some are set by the user and saved in the tags file. Others are published by health checks.
 */
import { attempt } from "../base/attempt.ts";
import { errorText } from "../base/error_text.ts";
import { StateError } from "../base/errors.ts";
import type { JsonObject } from "../base/go_json.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { tagsOf } from "../base/service_copy.ts";
import type { Files, Platform } from "../platform/platform.ts";
import type { Serf } from "../serf/serf.ts";
import type { CheckSpec, Tags } from "../checks/check_spec.ts";
import { HostServices, loadChecks, type ServicesContext } from "../checks/host_services.ts";
import type { AgentConfig } from "./config/agent_config.ts";
import type { DiskWatch } from "../support/disk_watch.ts";
import { checkTagsLength, writeTagsFile } from "./tags_file.ts";
import { finished } from "../support/timing.ts";

type TagsConfig = Pick<AgentConfig, "protocol" | "tagsFile" | "snapshotPath">;

export interface TagsListener extends Pick<ServicesContext, "record" | "onUndrain"> {
  /** Called shortly after any change to the tags, the checks or the check states. */
  onChanged(): void;
}

/** @throws {ConfigError} if a check is invalid, or if its tags conflict with the agent's own tags. */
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
  /** `#serf` and `#listener` are undefined until {@linkcode start} is called. */
  #serf: Serf | undefined = undefined;
  #listener: TagsListener | undefined = undefined;
  /** `#sent` settles when the latest tag broadcast ends. `#sentNews` is the service state it carried, as JSON. */
  #sent = Promise.resolve();
  #sentNews = "";

  /** @param config set its `snapshotPath` to "" to avoid saving any files next to the snapshot. */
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

  /** The agent's own tags, plus the tags of all passing health checks. */
  get all(): Tags {
    return this.services.checks === undefined
      ? this.#own
      : new Map([...this.#own, ...tagsOf(this.services.copies)]);
  }

  /**
   * Restores the saved health check results, so that the tags of passing checks are published from the start. Call this
   * before {@linkcode start}. The results are loaded even if no checks are configured, so that the agent notices checks
   * that were removed while it was down.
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
   * @throws {Error} `Encoded length of tags exceeds limit of 512 bytes`, `The tag 'web' belongs to the check ...` or
   *   `Failed to write tags file: ...` if nothing was changed; `timeout waiting for update broadcast` if the change was
   *   applied.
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

  /**
   * @param change computes the agent's new tags, apart from those that health checks publish. It is called after all
   *   earlier changes have been written, so that concurrent changes don't overwrite each other.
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
    if (this.#serf?.state !== "alive") throw new StateError("Tags can't be set after Leave or Shutdown");
  }

  /**
   * Broadcasts the state of this host's services and its failed deployments. Skips the broadcast if the same state was
   * already sent successfully.
   */
  #publish(): Promise<void> {
    const isSame = JSON.stringify(this.services.news) === this.#sentNews;
    return isSame ? this.#sent.catch(() => this.#gossip()) : this.#gossip();
  }

  #gossip(): Promise<void> {
    const { all, services: { news } } = this;
    this.#sentNews = JSON.stringify(news);
    this.#sent = finished((done) => this.#serf!.setTags(all, done, news.copies, news.failedRuns));
    // The listener may take services out of DNS or put them back. That is unsafe during a tag change, so call it later.
    queueMicrotask(() => this.#listener?.onChanged());
    return this.#sent;
  }
}
