/**
 * The code in this folder manages _retained values_. The cluster keeps one payload per event name, so that new and
 * returning hosts can catch up. Every member stores all the values, whether it is an agent or an application that
 * embeds Serf as a library.
 *
 * This file updates and saves the values, retained_table.ts merges them, and retained_sync.ts exchanges them with other
 * members. See deploy.md.
 */
import { isTextWithin } from "../base/byte_text.ts";
import { SizeLimitError, StateError } from "../base/errors.ts";
import { compareBytewise } from "../base/go_text.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import { type Logger, LogLevel, type Storage } from "../base/ports.ts";
import { readStored, toStored } from "../base/schema.ts";
import type { Roster } from "../peers/roster.ts";
import type { Platform } from "../platform/platform.ts";
import { hasExtension } from "../serf/extension.ts";
import type { Serf } from "../serf/serf.ts";
import { LineFile, type LineFormat } from "../support/line_file.ts";
import {
  createEntry,
  encodePayload,
  ENTRY,
  isValidEntry,
  NAME_BYTES_MAX,
  type OrderedEvent,
  type RetainedEntry,
  versionIn,
} from "./entry.ts";
import type { PeerCalls } from "../peers/peer_calls.ts";
import { EventOrder } from "./event_order.ts";
import type { RetainedValue } from "./listing.ts";
import { RetainedSync } from "./retained_sync.ts";
import { RetainedTable, VALUES_MAX } from "./retained_table.ts";

/** Rate limit for logging dropped and replaced values. */
const LINES_BURST = VALUES_MAX;
const LINES_PER_SECOND = 0.1;
/** Clocks that are set correctly differ by less than this. */
const CLOCKS_DIFFER_MS = 1_000;

const FORMAT: LineFormat<RetainedEntry> = {
  header: "serf-retained 1",
  read(line) {
    const entry = readStored(ENTRY, line);
    return entry !== undefined && isValidEntry(entry) ? entry : undefined;
  },
  write: (entry) => toStored(ENTRY, entry),
  subject: "Retained values",
  damageText: "The lost values will be restored if another member has them",
};

type RetainingSerf = Roster & Pick<Serf, "extension" | "userEvent" | "events" | "lamportTimes">;

export function checkName(name: string): void {
  if (!isTextWithin(name, NAME_BYTES_MAX)) {
    throw new SizeLimitError(`The name exceeds the limit of ${NAME_BYTES_MAX} bytes`);
  }
}

/** @throws {Error} if this member cannot send a retained event or a rollout with this name. */
export function checkDeployable(serf: RetainingSerf, name: string): void {
  if (serf.state !== "alive") throw new StateError("This member has left the cluster");
  checkName(name);
  if (!hasExtension(serf.localMember())) {
    throw new Error("This member needs Serf protocol 3 or later, and tags below 512 bytes");
  }
}

export class RetainedValues {
  readonly table = new RetainedTable();
  readonly #serf: RetainingSerf;
  readonly #platform: Pick<Platform, "clock" | "random">;
  readonly #logger: Logger;
  readonly #file: LineFile<RetainedEntry> | undefined;
  readonly #order: EventOrder;
  readonly #onChanged: (entries: readonly RetainedEntry[]) => void;
  readonly #sync: RetainedSync;

  /** @param onChanged called when the table, `isSynced` or `isKnown` changes. */
  constructor(
    serf: RetainingSerf,
    calls: PeerCalls,
    platform: Pick<Platform, "clock" | "random">,
    logger: Logger,
    storage: Storage | undefined,
    onChanged: (entries: readonly RetainedEntry[]) => void = () => {},
  ) {
    this.#serf = serf;
    this.#platform = platform;
    this.#logger = new LogLimiter(platform.clock, logger, LINES_BURST, LINES_PER_SECOND);
    this.#order = new EventOrder(serf);
    this.#onChanged = onChanged;
    this.#file = storage && new LineFile(FORMAT, storage, platform.clock, logger, () => this.table.entries);
    this.#merge(this.#file?.saved.splice(0) ?? []);
    const peers = { roster: serf, calls, clock: platform.clock, random: platform.random };
    this.#sync = new RetainedSync(peers, serf.extension, this.table, {
      merge: (entries) => {
        const taken = this.#take(entries);
        // The result can be ignored, because `LineFile` logs its own errors.
        if (taken.length > 0) void this.#file?.save();
        return taken.length;
      },
      onKnown: () => onChanged([]),
    });
  }

  /** See {@linkcode RetainedSync}. */
  get isSynced(): boolean {
    return this.#sync.isSynced;
  }

  get isKnown(): boolean {
    return this.#sync.isKnown;
  }

  requestSync(): void {
    this.#sync.requestSync();
  }

  /** Fetches the entries that this member lacks. */
  pullFrom(member: string): Promise<void> {
    return this.#sync.pull(member);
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

  /** Sends a coalescing event and retains it. @throws the same errors as {@linkcode keep} and `Serf.userEvent`. */
  async send(name: string, payload: Uint8Array | null): Promise<void> {
    this.checkRoom(name);
    this.#order.observeStamp(name, this.table.get(name)?.revision.stamp);
    const { lTime, id } = this.#serf.userEvent(name, payload, true);
    await this.keep({ name, payload: encodePayload(payload), lTime: `${lTime}`, revision: id! });
  }

  /**
   * Retains a value without sending an event. Resolves once the value is on disk and another member has it.
   * @throws {Error} with a message that says whether the value was retained.
   */
  async keep(event: OrderedEvent): Promise<void> {
    this.checkRoom(event.name);
    await this.#set(createEntry(event, this.#serf.localMember().name, this.#platform.clock.wallMs()));
  }

  /** @returns false if there is no such value. @throws the same errors as {@linkcode keep}. */
  async delete(name: string): Promise<boolean> {
    checkDeployable(this.#serf, name);
    if (this.table.valueOf(name) === undefined) return false;
    const event = {
      name,
      payload: "",
      lTime: "0",
      revision: this.#order.nextRevision(name, [this.table.get(name)?.revision.stamp]),
    };
    await this.#set({
      ...createEntry(event, this.#serf.localMember().name, this.#platform.clock.wallMs()),
      isDeleted: true,
    });
    return true;
  }

  close(): void {
    this.#sync.stop();
    this.#file?.close();
  }

  /** Applies a local change, and waits until it is saved and another member has it. */
  async #set(entry: RetainedEntry): Promise<void> {
    if (this.#take([entry]).length === 0) throw new Error("The cluster has a newer value, and keeps it");
    const [isPushed, fault] = await Promise.all([this.#sync.push(entry), this.#file?.save() ?? ""]);
    if (!isPushed) {
      throw new Error(
        "Only this member has the change so far, because no other has answered. It passes it on later",
      );
    }
    if (fault !== "") throw new Error(`The change is made, but this member has not saved it: ${fault}`);
  }

  /** Merges entries, appends the new ones to the file, and reports them. @returns the new ones. */
  #take(entries: readonly RetainedEntry[]): RetainedEntry[] {
    const before = new Map(entries.map(({ name }) => [name, this.table.valueOf(name)]));
    const taken = this.#merge(entries);
    if (taken.length === 0) return taken;
    for (const entry of taken) this.#warnIfEarlier(entry, before.get(entry.name));
    this.#file?.append(taken);
    this.#onChanged(taken);
    return taken;
  }

  #merge(entries: readonly RetainedEntry[]): RetainedEntry[] {
    const { taken, dropped } = this.table.merge(entries);
    for (const { name } of dropped.filter(({ isDeleted }) => !isDeleted)) {
      const text = `Dropped the retained value '${name}', because ${VALUES_MAX} others are newer`;
      this.#logger.log(LogLevel.warn, `agent: ${text}`);
    }
    for (const { name, revision } of taken) this.#order.observeStamp(name, revision.stamp);
    this.#serf.extension.digest = this.table.digest;
    return taken;
  }

  /** Warns if an entry replaces one with a later wall-clock time, because a wrong clock may have picked the winner. */
  #warnIfEarlier(entry: RetainedEntry, replaced: RetainedEntry | undefined): void {
    if (replaced === undefined || replaced.atMs <= entry.atMs + CLOCKS_DIFFER_MS) return;
    const textOf = (each: RetainedEntry) =>
      `${each.isDeleted ? "a deletion" : `'${versionIn(each).version}'`} from ${each.from}`;
    const text = `In the retained value '${entry.name}', ${textOf(entry)} replaces ${
      textOf(replaced)
    }, which has a later timestamp`;
    this.#logger.log(LogLevel.warn, `agent: ${text}. Check the clocks, and run 'serf deployed'`);
  }
}
