/**
 * Remembers the last rollout of each event name that selected this host, and how it ended. A leader forgets its finished
 * rollouts when it restarts. The entries are saved in the `<snapshot path>.extra` file.
 */
import type { Clock } from "../../base/ports.ts";
import { NUMBER, objectOf, type Of, toStored } from "../../base/schema.ts";
import { ageAt } from "../../base/wall_time.ts";
import type { ExtraFile } from "../../support/extra_file.ts";
import { LAST_ROLLOUT_FIELDS, LAST_ROLLOUT_OPTIONAL, type LastRollout } from "../peers/calls.ts";

const PREFIX = "last rollout of ";
const NAMES_MAX = 256;
const TEXT_LENGTH_MAX = 1_000;

/** `atMs` is when this host heard of the rollout or, once that is known, of its end. */
const ENTRY = objectOf({ ...LAST_ROLLOUT_FIELDS, atMs: NUMBER }, LAST_ROLLOUT_OPTIONAL);

export class LastRollouts {
  readonly #extras: ExtraFile;
  readonly #clock: Pick<Clock, "wallMs">;

  /** @param isForeign true if the stored entries come from another host's disk image. */
  constructor(extras: ExtraFile, clock: Pick<Clock, "wallMs">, isForeign: boolean) {
    this.#extras = extras;
    this.#clock = clock;
    for (const key of isForeign ? extras.keys(PREFIX) : []) extras.set(key, undefined);
  }

  of(name: string): LastRollout & { readonly ageMs: number } | undefined {
    const entry = this.#extras.get(PREFIX + name, ENTRY);
    if (entry === undefined) return undefined;
    const { atMs, ...rollout } = entry;
    return { ...rollout, ageMs: ageAt(this.#clock.wallMs(), atMs) };
  }

  /** Ignores an older rollout, and a message that arrives after the result. */
  add(name: string, rollout: LastRollout): void {
    const known = this.of(name);
    if (known && (known.stamp > rollout.stamp || known.stamp === rollout.stamp && !rollout.end)) return;
    const cut = (text: string) => text.slice(0, TEXT_LENGTH_MAX).toWellFormed();
    const { version, by, from, end } = rollout;
    const entry: Of<typeof ENTRY> = {
      ...rollout,
      version: cut(version),
      by: cut(by),
      from: cut(from),
      ...end && { end: { ...end, summary: cut(end.summary), fault: cut(end.fault) } },
      atMs: Math.round(this.#clock.wallMs()),
    };
    if (known === undefined) this.#makeRoom();
    this.#extras.set(PREFIX + name, toStored(ENTRY, entry));
    if (end !== undefined) void this.#extras.save();
  }

  #makeRoom(): void {
    const keys = this.#extras.keys(PREFIX);
    if (keys.length < NAMES_MAX) return;
    const timeOf = (key: string) => this.#extras.get(key, ENTRY)?.atMs ?? 0;
    this.#extras.set(keys.reduce((oldest, key) => timeOf(key) < timeOf(oldest) ? key : oldest), undefined);
  }
}
