/** Counts DNS queries for nonexistent names, so that `serf doctor` can point out misspelled service names. */
import { setNewest } from "../base/newest_entries.ts";
import type { Clock } from "../base/ports.ts";

/** The maximum number of names to track. The least recently queried name is evicted first. */
const NAMES_MAX = 64;
/** A name is reported after this many queries. Someone trying a name by hand sends fewer. */
const QUERIES_MIN = 5;
/** A name is forgotten after this time without a query. */
const MEMORY_MS = 120_000;

/** The forms of a service's name: `KEY.service`, `_KEY._tcp` and `_KEY._VALUE.service`. */
const SERVICE_NAME = /^(?:([^.]+)\.service|_(.+)\._tcp|_(.+)\._[^.]+\.service)$/;
/**
 * Matches names that are meant as service names but cannot be valid, such as `web` or `_web._udp`. Other names are
 * ignored: members and tag values come and go, and resolvers append their search domains to internet names.
 */
const MALFORMED_NAME = /^(?:[^.]+|_.*|[^.]+\._tcp)$/;

export interface AskedName {
  /** With the domain. */
  readonly name: string;
  /** "" if no service can have such a name. */
  readonly service: string;
  readonly count: number;
}

export class UnknownNames {
  readonly #clock: Clock;
  readonly #names = new Map<string, AskedName & { readonly atMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param name ends with a dot and `domain`. */
  add(name: string, domain: string): void {
    const local = name.slice(0, -domain.length - 1);
    const [, ...keys] = SERVICE_NAME.exec(local) ?? [];
    const service = keys.find((key) => key !== undefined) ?? "";
    if (service === "" && !MALFORMED_NAME.test(local)) return;
    const atMs = this.#clock.nowMs();
    const last = this.#names.get(name);
    const count = last !== undefined && atMs - last.atMs <= MEMORY_MS ? last.count + 1 : 1;
    setNewest(this.#names, name, { name, service, count, atMs }, NAMES_MAX);
  }

  /** The names that clients keep asking for, the most frequent first. */
  get frequent(): AskedName[] {
    const nowMs = this.#clock.nowMs();
    return [...this.#names.values()].filter(({ count, atMs }) =>
      count >= QUERIES_MIN && nowMs - atMs <= MEMORY_MS
    )
      .sort((a, b) => b.count - a.count).map(({ name, service, count }) => ({ name, service, count }));
  }
}
