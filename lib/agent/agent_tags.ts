/** The tags of an agent: its own, which the tags file stores, and those of its checks. */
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
  /** Called soon after the tags, the checks or their states have changed. */
  onChanged(): void;
}

/** @throws {ConfigError} if a check is invalid, or if its tags do not go with the agent's own tags. */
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
  /** Both are set by {@linkcode start}. */
  #serf: Serf | undefined = undefined;
  #listener: TagsListener | undefined = undefined;
  /** The gossip of the last change, and what it had beside the tags, as JSON. */
  #sent = Promise.resolve();
  #sentNews = "";

  /** @param config `snapshotPath` is "" if nothing may be saved beside the snapshot. */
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

  /** The agent's own tags, and those of the checks that pass. */
  get all(): Tags {
    return this.services.checks === undefined
      ? this.#own
      : new Map([...this.#own, ...tagsOf(this.services.copies)]);
  }

  /**
   * Gives the checks their last results, so that Serf starts with their tags. Call it before {@linkcode start}. An agent
   * that has lost all its checks reads their file too, so that it notices the loss.
   */
  async restore(specs: readonly CheckSpec[]): Promise<void> {
    const { snapshotPath } = this.#config;
    const hadChecks = () =>
      snapshotPath !== "" && attempt(() => this.#platform.files.stat(`${snapshotPath}.checks`));
    if (specs.length > 0 || hadChecks()) await this.services.open(specs);
  }

  /** Begins to run the checks. */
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
   * Removes the tags `remove`, then adds or changes the tags `set`. Writes the tags file first, and then gossips the tags.
   * @throws {Error} `Encoded length of tags exceeds limit of 512 bytes`, `The tag 'web' belongs to the check ...` or
   *   `Failed to write tags file: ...` (nothing changed), `timeout waiting for update broadcast` (the tags are changed).
   * @throws {StateError} after leave or shutdown. This error does not undo the change of the tags file.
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
   * Takes the tags and the checks of a reload in one step, so that a tag can move from one to the other.
   * @param tags if there are none, the tags in the tags file are kept. HashiCorp's agent removes them from the file.
   * @throws the errors of {@linkcode set}.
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
   * @param change returns the agent's new own tags. It is called when all earlier changes are written, so that no change
   *   undoes another.
   * @param specs the new checks; undefined to keep the checks.
   */
  async #change(change: () => Tags, specs?: readonly CheckSpec[]): Promise<void> {
    const { protocol, tagsFile } = this.#config;
    const newTags = (): Tags => {
      const tags = change();
      // Checked before the file is written, because an agent cannot start if the tags in the file are too long.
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
      // The next change does not wait for the gossip.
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

  /** Gossips only if the copies or the failed runs have changed, or if the last gossip has failed. */
  #publish(): Promise<void> {
    const isSame = JSON.stringify(this.services.news) === this.#sentNews;
    return isSame ? this.#sent.catch(() => this.#gossip()) : this.#gossip();
  }

  #gossip(): Promise<void> {
    const { all, services: { news } } = this;
    this.#sentNews = JSON.stringify(news);
    this.#sent = finished((done) => this.#serf!.setTags(all, done, news.copies, news.failedRuns));
    // The listener can change the holds, which must not happen in the middle of another change.
    queueMicrotask(() => this.#listener?.onChanged());
    return this.#sent;
  }
}
