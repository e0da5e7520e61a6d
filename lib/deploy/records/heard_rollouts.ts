/**
 * Keeps a list of recent rollouts that started on at least one host.
 *
 * Planning a rollback reads every member's list, to tell rollouts from rollbacks, and to find a rollout that has no
 * release record, even if all its hosts are down.
 */
import type { Clock } from "../../base/ports.ts";
import { listOf, NUMBER, objectOf, type Of, TEXT } from "../../base/schema.ts";
import { ageAt } from "../../base/wall_time.ts";
import type { ExtraFile } from "../../support/extra_file.ts";
import { NAME_BYTES_MAX, SENDER_LENGTH_MAX } from "../../retained/entry.ts";
import { HEARD_FIELDS, type HeardRollout, type LeaseMessage } from "../peers/calls.ts";

const HEARD = objectOf({ name: TEXT, ...HEARD_FIELDS, atMs: NUMBER }, ["files"]);
const KEY = "rollouts";
const HEARD_MAX = 16;

export class HeardRollouts {
  readonly #clock: Pick<Clock, "wallMs">;
  readonly #extras: Pick<ExtraFile, "set">;
  /** Oldest first. */
  #heard: readonly Of<typeof HEARD>[];

  constructor(clock: Pick<Clock, "wallMs">, extras: Pick<ExtraFile, "get" | "set">) {
    this.#clock = clock;
    this.#extras = extras;
    this.#heard = extras.get(KEY, listOf(HEARD)) ?? [];
  }

  /** Records the rollout that holds this lease, once it has started on at least one host. */
  onLease({ name, version, files = "", by, from, claims, hasBegun }: LeaseMessage, stamp: number): void {
    const isBounded = name.length <= NAME_BYTES_MAX &&
      [version, files, by, from].every(({ length }) => length <= SENDER_LENGTH_MAX);
    const isKnown = this.#heard.some((known) => known.name === name && known.stamp === stamp);
    if (!hasBegun || !isBounded || isKnown) return;
    const heard = {
      name,
      version,
      ...files && { files },
      by,
      from,
      stamp,
      atMs: Math.round(this.#clock.wallMs()),
      isTarget: claims.length > 0,
    };
    this.#heard = [...this.#heard, heard].slice(-HEARD_MAX);
    this.#extras.set(KEY, this.#heard);
  }

  of(wanted: string): HeardRollout[] {
    return this.#heard.filter(({ name }) => name === wanted).map(({ name: _, atMs, ...heard }) => ({
      ...heard,
      ageMs: ageAt(this.#clock.wallMs(), atMs),
    }));
  }
}
