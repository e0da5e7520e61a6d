/** Stores the sends that this member has heard of, in `SNAPSHOT.extra`. They contain no secret's content. */
import { toStored } from "../../base/schema.ts";
import type { ExtraFile } from "../../support/extra_file.ts";
import { byRank, isValidSend, mergeSends, selectorKey, SEND, type Send } from "../model/sends.ts";

const PREFIX = "send ";
/** For all events together, as JSON. That is about 30,000 sends. */
const LENGTH_MAX = 8 * 1024 * 1024;
/** How many successful sends to keep for the same secret and hosts, so that rollbacks can return to them. */
const STANDING_KEPT = 4;
const FAILED_KEPT = 4;

export class SendLog {
  readonly #extras: ExtraFile;
  readonly #usedBy: (name: string) => ReadonlySet<string>;
  readonly #byName = new Map<string, Map<string, Send>>();
  readonly #changes = new Map<string, number>();
  readonly #late = new Set<string>();
  #length = 0;

  /** @param usedBy returns the IDs of the sends that this host's runs have used. */
  constructor(extras: ExtraFile, usedBy: (name: string) => ReadonlySet<string>) {
    this.#extras = extras;
    this.#usedBy = usedBy;
    for (const key of extras.keys(PREFIX)) {
      const send = extras.get(key, SEND);
      if (send !== undefined) this.#put(key.slice(keyOf("", send.id).length), send.id, send);
    }
  }

  /** True if a leader must not add sends. Members accept twice as many, so that they lose none of a leader's. */
  get isFull(): boolean {
    return this.#length > LENGTH_MAX;
  }

  of(name: string): Send[] {
    return [...this.#byName.get(name)?.values() ?? []];
  }

  has(name: string): boolean {
    return this.#byName.has(name);
  }

  /** A number that grows whenever an event's list changes. */
  changesOf(name: string): number {
    return this.#changes.get(name) ?? 0;
  }

  /** True once after this member has learned something about the event other than from the leader's announcement. */
  takeLateNews(name: string): boolean {
    return this.#late.delete(name);
  }

  add(name: string, sends: readonly Send[], isAnnounced = false): void {
    const before = new Map<string, Send | undefined>();
    for (const told of sends) {
      const known = this.#byName.get(name)?.get(told.id);
      const send = mergeSends(known ?? told, told);
      const isAdded = known ? JSON.stringify(known) !== JSON.stringify(send) : this.#length <= 2 * LENGTH_MAX;
      if (!isAdded || !isValidSend(send)) continue;
      if (!before.has(send.id)) before.set(send.id, known);
      this.#put(name, send.id, send);
    }
    if (before.size === 0) return;
    for (const send of this.#outdated(name, before)) {
      if (!before.has(send.id)) before.set(send.id, send);
      this.#put(name, send.id, undefined);
    }
    for (const [id, known] of before) {
      const send = this.#byName.get(name)!.get(id);
      if (send === known) continue;
      this.#extras.set(keyOf(name, id), toStored(SEND, send));
      this.#changes.set(name, this.changesOf(name) + 1);
      if (!isAnnounced) this.#late.add(name);
    }
  }

  /** The sends that newer ones for the same hosts have replaced. A host that is down uses one of those when it returns. */
  #outdated(name: string, changed: ReadonlyMap<string, unknown>): Send[] {
    const sends = this.#byName.get(name)!;
    const subjectOf = ({ file, to }: Send) => file + selectorKey(to);
    const files = new Set(changed.keys().map((id) => sends.get(id)!.file));
    const series = Map.groupBy(sends.values().filter(({ file }) => files.has(file)), subjectOf).values();
    const used = this.#usedBy(name);
    return [...series].flatMap((same) => {
      let [standing, failed] = [0, 0];
      return same.sort(byRank).reverse().filter(({ id, isOk, undone }) => {
        const isOutdated = standing >= STANDING_KEPT || !isOk && failed++ >= FAILED_KEPT;
        if (isOk && undone.length === 0) standing++;
        return isOutdated && !used.has(id);
      });
    });
  }

  #put(name: string, id: string, send: Send | undefined): void {
    const sends = this.#byName.get(name) ?? new Map<string, Send>();
    this.#byName.set(name, sends);
    this.#length += (JSON.stringify(send)?.length ?? 0) - (JSON.stringify(sends.get(id))?.length ?? 0);
    if (send === undefined) sends.delete(id);
    else sends.set(id, send);
  }
}

function keyOf(name: string, id: string): string {
  return `${PREFIX}${id} ${name}`;
}
