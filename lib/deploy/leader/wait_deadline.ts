/** Enforces a rollout's `-wait` timeout, and describes what the rollout is waiting for. */
import { formatGoDuration } from "../../base/go_duration.ts";
import { listNames } from "../../base/human_text.ts";
import type { Clock } from "../../base/ports.ts";
import { shellCommand } from "../../base/shell_command.ts";
import { encodeLeaseId, type Lease } from "../leases/lease.ts";
import { rolloutText } from "../model/labels.ts";
import type { Versioned } from "../model/version_identity.ts";
import type { Shortage } from "./next_step.ts";

/** The value of `#cause` while waiting for a spare host. No lease has this ID. */
const SPARE_HOST = 0;

const SPARE_REMEDY = "-min-healthy=0 lets it go anyway";

/** Explains why a rollout stops instead of waiting for a spare host. */
export function lastHostText({ host, service, unselected }: Shortage): string {
  const hosts = unselected.length > 0 ? "selected hosts" : "hosts";
  return `${host} was not started, because all other ${hosts} that serve ${service} have failed. Use -min-healthy=0 to deploy to it anyway`;
}

/** The warning of a dry run. */
export function wouldWaitText(shortage: Shortage): string {
  const { host, service } = shortage;
  return `the rollout would wait, because ${service} cannot spare ${host}. ${SPARE_REMEDY}${
    absentAdvice(shortage)
  }`;
}

function absentAdvice({ absent, unselected }: Shortage): string {
  const [first, ...others] = absent;
  const scope = unselected.length > 0
    ? `. Only the hosts that -tag selects count, not ${listNames(unselected)}`
    : "";
  if (first === undefined) return scope;
  const command = shellCommand("serf force-leave -prune", { name: first });
  return others.length === 0
    ? `${scope}. ${first} is down. If it is gone for good, run \`${command}\``
    : `${scope}. ${listNames(absent)} are down. If they are gone for good, remove each, as in \`${command}\``;
}

/** The timeout restarts whenever the rollout starts waiting for something else, such as another holder's lease. */
export class WaitDeadline {
  /** Tells the user what the rollout is waiting for. Empty if it is not waiting. */
  text = "";
  readonly #clock: Clock;
  readonly #waitMs: number;
  /** The encoded ID of the lease that the rollout is waiting for, or {@linkcode SPARE_HOST}. */
  #cause: number | undefined = undefined;
  #endMs = 0;
  /** The total time spent waiting for a spare host since a host last started, and when the total was last updated. */
  readonly #spare = { waitedMs: 0, atMs: 0 };

  constructor(clock: Clock, waitMs: number) {
    this.#clock = clock;
    this.#waitMs = waitMs;
  }

  /**
   * Call this repeatedly while another rollout holds the lease.
   * @param own this rollout's version.
   * @returns why this rollout is giving up, or "" if it should keep waiting.
   */
  forTurn(holder: Lease, own: Versioned): string {
    return this.#wait(
      encodeLeaseId(holder),
      `the roll-out of ${rolloutText(holder, own)}`,
      `\`${shellCommand("serf rollout -stop", holder)}\` stops it`,
    );
  }

  /** Like {@linkcode forTurn}, but for waiting until a service can spare a host. */
  forSpare(shortage: Shortage): string {
    const { host, service, needed, failingLeader } = shortage;
    const others = needed === 1 ? "another host" : `${needed} other hosts`;
    const atMs = this.#clock.nowMs();
    // These waits accumulate. Otherwise, two rollouts with no spare host could pass the lease back and forth forever.
    if (this.#cause !== SPARE_HOST) this.#endMs = atMs + this.#waitMs - this.#spare.waitedMs;
    else this.#spare.waitedMs += atMs - this.#spare.atMs;
    this.#spare.atMs = atMs;
    this.#cause = SPARE_HOST;
    return this.#wait(
      SPARE_HOST,
      `${others} to serve ${service} before ${host} goes`,
      SPARE_REMEDY,
      failingLeader === undefined
        ? absentAdvice(shortage)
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
