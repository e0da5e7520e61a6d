/** Enforces a rollout's `-wait` timeout, and describes what the rollout is waiting for. */
import { formatGoDuration } from "../../base/go_duration.ts";
import type { Clock } from "../../base/ports.ts";
import { shellCommand } from "../../base/shell_command.ts";
import { encodeLeaseId, type Lease } from "../leases/lease.ts";
import { rolloutText } from "../model/labels.ts";
import type { Versioned } from "../model/version_identity.ts";
import type { Shortage } from "./next_step.ts";

/** The cause of a wait for a spare host. No lease has this id. */
const SPARE_HOST = 0;

const SPARE_REMEDY = "-min-healthy=0 lets it go anyway";

/** Explains why a rollout stops instead of waiting for a spare host. */
export function lastHostText({ host, service }: Shortage): string {
  return `${host} was not started, because all other hosts that serve ${service} have failed. Use -min-healthy=0 to deploy to it anyway`;
}

/** The timeout restarts whenever the rollout starts waiting for something else, such as another holder's lease. */
export class WaitDeadline {
  /** What the roll-out waits for, as the user reads it; "" while the roll-out does not wait. */
  text = "";
  readonly #clock: Clock;
  readonly #waitMs: number;
  /** The encoded id of the lease that it waits for, or {@linkcode SPARE_HOST}. */
  #cause: number | undefined = undefined;
  #endMs = 0;
  /** How long it has waited for a spare host since the last start, and when that was last counted. */
  readonly #spare = { waitedMs: 0, atMs: 0 };

  constructor(clock: Clock, waitMs: number) {
    this.#clock = clock;
    this.#waitMs = waitMs;
  }

  /**
   * Call it again and again while another roll-out has the turn.
   * @param own the version of this one.
   * @returns why this one gives up; "" if it goes on waiting.
   */
  forTurn(holder: Lease, own: Versioned): string {
    return this.#wait(
      encodeLeaseId(holder),
      `the roll-out of ${rolloutText(holder, own)}`,
      `\`${shellCommand("serf rollout -stop", holder)}\` stops it`,
    );
  }

  /** Like {@linkcode forTurn}, for the wait until a service can spare a host. */
  forSpare({ host, service, needed, failingLeader }: Shortage): string {
    const others = needed === 1 ? "another host" : `${needed} other hosts`;
    const atMs = this.#clock.nowMs();
    // These waits add up, because two roll-outs without a spare host can pass the turn to each other for ever.
    if (this.#cause !== SPARE_HOST) this.#endMs = atMs + this.#waitMs - this.#spare.waitedMs;
    else this.#spare.waitedMs += atMs - this.#spare.atMs;
    this.#spare.atMs = atMs;
    this.#cause = SPARE_HOST;
    return this.#wait(
      SPARE_HOST,
      `${others} to serve ${service} before ${host} goes`,
      SPARE_REMEDY,
      failingLeader === undefined
        ? ""
        : `. To repair ${failingLeader} first, run the command on another host: the leading agent restarts last`,
    );
  }

  onStarted(): void {
    this.#spare.waitedMs = 0;
  }

  reset(): void {
    this.#cause = undefined;
    this.text = "";
  }

  #wait(cause: number, what: string, remedy: string, hint = ""): string {
    const limit = `-wait=${formatGoDuration(this.#waitMs)}`;
    if (cause !== this.#cause) this.#endMs = this.#clock.nowMs() + this.#waitMs;
    this.#cause = cause;
    this.text = `Waiting for ${what}. ${remedy}, and ${limit} ends the wait${hint}`;
    return this.#clock.nowMs() < this.#endMs ? "" : `Gave up after ${limit} for ${what}. ${remedy}${hint}`;
  }
}
