/** The retained values of the cluster, as one member has them. See deploy.md. */
import { isTextWithin } from "../../base/byte_text.ts";
import { errorText } from "../../base/error_text.ts";
import { SizeLimitError, StateError } from "../../base/errors.ts";
import { compareBytewise } from "../../base/go_text.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { type Logger, LogLevel, type Storage } from "../../base/ports.ts";
import type { RetainedValue } from "../../health/deployments.ts";
import type { Platform } from "../../platform/platform.ts";
import { hasExtension } from "../../serf/extension.ts";
import type { Serf } from "../../serf/serf.ts";
import type { PeerCalls } from "../peer_calls.ts";
import { waitAtMost } from "../../support/timing.ts";
import { createEntry, type Entry, NAME_BYTES_MAX, payloadText, type PlacedEvent } from "./entry.ts";
import { RetainedFile } from "./retained_file.ts";
import { RetainedSync } from "./retained_sync.ts";
import { RetainedTable, VALUES_MAX } from "./retained_table.ts";

/** The maximum burst and rate of log lines about dropped values. */
const LINES_BURST = VALUES_MAX;
const LINES_PER_SECOND = 0.1;
/** The longest wait for the disk. */
const SAVE_MS = 5_000;

/** @throws {Error} if this member cannot send a retained event or a roll-out with this name. */
export function checkDeployable(serf: Serf, name: string): void {
  if (serf.state !== "alive") throw new StateError("This member has left the cluster");
  if (!isTextWithin(name, NAME_BYTES_MAX)) {
    throw new SizeLimitError(`The name exceeds the limit of ${NAME_BYTES_MAX} bytes`);
  }
  if (!hasExtension(serf.localMember())) {
    throw new Error("This member needs Serf protocol 3 or later, and tags below 512 bytes");
  }
}

export class RetainedValues {
  /** Called after the table has changed. */
  onChanged: (entries: readonly Entry[]) => void = () => {};
  readonly table = new RetainedTable();
  readonly #serf: Serf;
  readonly #platform: Pick<Platform, "clock" | "random">;
  readonly #logger: Logger;
  readonly #file: RetainedFile | undefined;
  readonly #sync: RetainedSync;

  constructor(
    serf: Serf,
    calls: PeerCalls,
    platform: Pick<Platform, "clock" | "random">,
    logger: Logger,
    storage: Storage | undefined,
  ) {
    this.#serf = serf;
    this.#platform = platform;
    this.#logger = new LogLimiter(platform.clock, logger, LINES_BURST, LINES_PER_SECOND);
    this.#file = storage && new RetainedFile(storage, platform.clock, logger, () => this.table.entries);
    this.#take(this.#file?.saved.splice(0) ?? []);
    this.#sync = new RetainedSync(serf, calls, platform, this.table, (entries) => {
      const taken = this.#take(entries);
      // The file logs its failures.
      if (taken.length > 0) this.#file?.add(taken).catch(() => {});
      return taken.length;
    });
  }

  /** See {@linkcode RetainedSync.synced}. */
  synced(): Promise<void> {
    return this.#sync.synced();
  }

  list(): RetainedValue[] {
    return this.table.values.map(({ name, payload, from, atMs }) => ({ name, payload, from, atMs }))
      .sort((a, b) => compareBytewise(a.name, b.name));
  }

  /** @throws {Error} if a value with this name cannot be retained. */
  checkRoom(name: string): void {
    checkDeployable(this.#serf, name);
    if (this.table.valueOf(name) !== undefined || this.table.values.length < VALUES_MAX) return;
    throw new SizeLimitError(
      `The cluster has ${VALUES_MAX} retained values, which is the limit. Delete one first`,
    );
  }

  /** Sends a coalescing event, and retains it. @throws like {@linkcode keep}, and like `Serf.userEvent`. */
  async send(name: string, payload: Uint8Array | null): Promise<void> {
    this.checkRoom(name);
    this.#hear(name);
    const { lTime, id } = this.#serf.userEvent(name, payload, true);
    await this.keep({ name, payload: payloadText(payload), lTime: `${lTime}`, place: id! });
  }

  /**
   * Retains a value without an event. Resolves when it is on the disk, and another member has it.
   * @throws {Error} that says whether it is retained.
   */
  async keep(event: PlacedEvent): Promise<void> {
    this.checkRoom(event.name);
    await this.#set(createEntry(event, this.#serf.localMember().name, this.#platform.clock.wallMs()));
  }

  /** @returns false if there is no such value. @throws like {@linkcode keep}. */
  async delete(name: string): Promise<boolean> {
    checkDeployable(this.#serf, name);
    if (this.table.valueOf(name) === undefined) return false;
    this.#hear(name);
    const event = { name, payload: "", lTime: "0", place: this.#serf.events.nextPlace(name) };
    await this.#set({
      ...createEntry(event, this.#serf.localMember().name, this.#platform.clock.wallMs()),
      isDeleted: true,
    });
    return true;
  }

  close(): void {
    this.#file?.close();
  }

  async #set(entry: Entry): Promise<void> {
    if (this.#take([entry]).length === 0) throw new Error("The cluster has a newer value, and keeps it");
    let fault = this.#file === undefined ? "" : "the disk has not answered";
    const saved = this.#file?.add([entry]).then(() => fault = "", (error) => fault = errorText(error));
    const [isPushed] = await Promise.all([
      this.#sync.push(entry),
      saved && waitAtMost(this.#platform.clock, saved, SAVE_MS),
    ]);
    if (!isPushed) {
      throw new Error(
        "Only this member has the change so far, because no other has answered. It passes it on later",
      );
    }
    if (fault !== "") throw new Error(`The change is made, but this member has not saved it: ${fault}`);
  }

  #take(entries: readonly Entry[]): Entry[] {
    const { taken, dropped } = this.table.merge(entries);
    for (const { name } of dropped.filter(({ isDeleted }) => !isDeleted)) {
      const text = `Dropped the retained value '${name}', because ${VALUES_MAX} others are newer`;
      this.#logger.log(LogLevel.warn, `agent: ${text}`);
    }
    for (const { name } of taken) this.#hear(name);
    this.#serf.extension.digest = this.table.digest;
    if (taken.length > 0) this.onChanged(taken);
    return taken;
  }

  /** Makes the next event with this name newer than the entry, whatever the clocks say. */
  #hear(name: string): void {
    const entry = this.table.get(name);
    if (entry !== undefined) this.#serf.events.onStamp(name, entry.place.stamp);
  }
}
