/**
 * Keeps a list of recent rollouts that started on at least one host.
 *
 * Planning a rollback reads every member's list, to tell rollouts from rollbacks, and to find a rollout that has no
 * release record, even if all its hosts are down.
 */
import type { Clock } from "../../base/ports.ts";
import { FLAG, listOf, NUMBER, objectOf, type Of, TEXT } from "../../base/schema.ts";
import type { ExtraFile } from "../../support/extra_file.ts";
import { NAME_BYTES_MAX, SENDER_LENGTH_MAX } from "../../retained/entry.ts";
import type { HeardRollout, LeaseMessage } from "../peers/calls.ts";

const HEARD = objectOf({
  name: TEXT,
  version: TEXT,
  by: TEXT,
  from: TEXT,
  stamp: NUMBER,
  atMs: NUMBER,
  isTarget: FLAG,
  files: TEXT,
}, ["files"]);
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
    if (
      !hasBegun || !isBounded || this.#heard.some((known) => known.name === name && known.stamp === stamp)
    ) return;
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
      ageMs: Math.max(0, Math.round(this.#clock.wallMs() - atMs)),
    }));
  }
}
