/** Records which of the failure detector's pings were answered. `serf doctor` uses this log to detect packet loss. */
import type { PingReport } from "./report.ts";

/** How long a ping stays relevant. Older pings say nothing about current packet loss. */
const MEMORY_MS = 180_000;
/** A node with the `lan` profile sends fewer pings than this within {@linkcode MEMORY_MS}. */
const PINGS_MAX = 256;

interface Ping {
  readonly to: string;
  /** When the ping was recorded, on the monotonic clock. */
  readonly atMs: number;
  readonly isLost: boolean;
}

export class PingLog {
  /** The oldest first. At most PINGS_MAX entries. */
  #pings: Ping[] = [];

  add(ping: Ping): void {
    this.#pings.push(ping);
    if (this.#pings.length > PINGS_MAX) this.#pings.shift();
  }

  /** Forgets the pings to a member that failed or left. The last few were lost only because it was not running. */
  forget(member: string): void {
    this.#pings = this.#pings.filter(({ to }) => to !== member);
  }

  /** The pings from the last few minutes, grouped by member. */
  reports(nowMs: number): PingReport[] {
    const recent = this.#pings.filter(({ atMs }) => nowMs - atMs < MEMORY_MS);
    return Array.from(Map.groupBy(recent, ({ to }) => to), ([to, pings]) => {
      const agesOf = (isLost: boolean) =>
        pings.filter((ping) => ping.isLost === isLost).map(({ atMs }) => Math.round((nowMs - atMs) / 1_000));
      return { to, answeredAgoS: agesOf(false), lostAgoS: agesOf(true) };
    });
  }
}
