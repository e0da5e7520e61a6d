/** Keeps trying to join the configured addresses and the members in the snapshot. See joining.md. */
import type { Address } from "../../base/address.ts";
import { errorText } from "../../base/error_text.ts";
import { JoinError } from "../../base/errors.ts";
import { formatGoDuration } from "../../base/go_duration.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { JoinResult } from "../../memberlist/push_pull/joiner.ts";
import { addressOf } from "../../memberlist/push_pull/partner.ts";
import type { RejoinFault } from "../../report/report.ts";
import type { Serf } from "../../serf/serf.ts";
import { type AddressChoice, type Contact, sumOf } from "../contact.ts";
import { joinFaultText } from "../join_fault.ts";
import { literalJoinAddress } from "../resolver.ts";
import { outsiderFilter } from "./outsiders.ts";
import {
  ADDRESS_SEARCH_MS,
  type SearchExtent,
  type SearchingSerf,
  SnapshotSearch,
} from "./snapshot_search.ts";

/** How often to check the member list. Also the initial retry delay for a member with no peers. */
const TICK_MS = 1_000;
/**
 * Initial and maximum delay between searches for new members. Even at the maximum delay, the whole cluster learns about
 * a new member within two minutes.
 */
const SEARCH_PAUSE_MS = 5_000;
const SEARCH_PAUSE_MS_MAX = 60_000;
/**
 * A search for new members skips addresses that have already answered. However, an address may belong to a load
 * balancer and reach a different member next time. Each search therefore retries this many addresses, oldest first.
 */
const REPEATS_MAX = 3;
/** Maximum number of addresses stored in `#answered`. */
const ANSWERED_MAX = 4_096;
/** Rate limit for logging failed joins. Keeps a member that runs alone for a long time from flooding the log. */
const LINES_BURST = 5;
const LINES_PER_SECOND = 1 / 600;

/** Extra addresses for a member that has no peers. `isWanted` filters the addresses that host names resolve to. */
export interface Fallbacks extends AddressChoice {
  contacts(): readonly Contact[];
}

/** What to join, and how often. */
export interface JoinPlan {
  /** DNS names and IP addresses to join. Any node at these addresses is accepted, regardless of its node name. */
  readonly addresses: readonly string[];
  /** Returns additional addresses. May be slow, and may fail. */
  readonly command?: (() => Promise<readonly string[]>) | undefined;
  readonly whenAlone?: Fallbacks | undefined;
  /** How long to search for the members in the snapshot. */
  readonly snapshotSearch: SearchExtent;
  /** Maximum retry delay while the member has no peers. */
  readonly pauseMaxMs: number;
  /** Whether the first join should also deliver earlier user events. */
  readonly replay: boolean;
  /** Whether to keep searching for more members after finding a peer. */
  readonly keepJoining: boolean;
}

/** The member on whose behalf a {@linkcode JoinLoop} runs. */
export interface JoiningMember {
  readonly serf: SearchingSerf & Pick<Serf, "state" | "events" | "departures">;
  /** Resolves and joins the given addresses. See `contact()` in contact.ts. */
  contact(contacts: readonly Contact[], replay: boolean, choice?: AddressChoice): Promise<JoinResult>;
  /**
   * The monotonic time of the next forced join attempt, or Infinity if there is none. A forced attempt runs even if the
   * member already has peers.
   */
  readonly retryAtMs?: number;
  /**
   * Called when a join attempt begins. The arguments are promises that never reject.
   * @param listed the result of contacting the configured addresses, including any returned by `JoinPlan.command`.
   * @param withFallbacks the same result, combined with the fallback addresses from `whenAlone`.
   * @param all the overall result, including the members in the snapshot.
   */
  onAttempt(listed: Promise<JoinResult>, withFallbacks: Promise<JoinResult>, all: Promise<JoinResult>): void;
  /**
   * Resolves to true if this member is responsible for searching for new members. When several members use the same DNS
   * names and `join_command`, only one needs to search.
   */
  isInCharge?(): Promise<boolean>;
  /** Says how the user joins an address by hand. */
  howToJoin(address: string): string;
  /** Called when a search finds new members at these addresses. */
  onFound?(addresses: readonly string[]): void;
}

/**
 * Retries joins with exponential backoff. Serf's own reconnect logic is not enough, because it only tries failed
 * members at their old addresses.
 *
 * The loop has two modes:
 * - Without peers, the loop tries every address in its {@linkcode JoinPlan}. The delay grows from 1 s to `pauseMaxMs`.
 * - With peers, the loop searches for new members, and skips the addresses of live members. A search uses the DNS
 *   names, the output of `join_command` and any IP addresses that never answered. The delay grows from 5 s to 1 min.
 *
 * In both modes, the loop also tries the members in the snapshot that are still missing (snapshot_search.ts), and skips
 * the addresses of members that left by themselves (departures.ts).
 *
 * Each source of addresses (a DNS name, `join_command`, the IP address list or the snapshot) is handled independently.
 * A slow source doesn't delay the other sources or the backoff timer. A source is queried again only after its previous
 * join has finished.
 */
export class JoinLoop {
  readonly #member: JoiningMember;
  readonly #plan: JoinPlan;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #faultLog: LogLimiter;
  readonly #snapshot: SnapshotSearch;
  readonly #timer = new Timer(() => this.#onTick());
  /** The joins in progress. Each key combines the kind of join and the address source, such as `search command`. */
  readonly #running = new Map<string, Promise<JoinResult>>();
  /** Configured IP addresses that have never answered and don't belong to a member. */
  readonly #unanswered: Set<string>;
  /**
   * Addresses that reach this cluster indirectly, such as those of load balancers. Oldest first, with at most
   * ANSWERED_MAX entries.
   */
  readonly #answered = new Set<string>();
  readonly #startMs: number;
  #dueMs = 0;
  #pauseMs = TICK_MS;
  #attempts = 0;
  #wasAlone = true;
  #hasHadOthers = false;
  #isStopped = false;

  constructor(member: JoiningMember, plan: JoinPlan, clock: Clock, logger: Logger) {
    this.#member = member;
    this.#plan = plan;
    this.#clock = clock;
    this.#logger = logger;
    this.#faultLog = new LogLimiter(clock, logger, LINES_BURST, LINES_PER_SECOND);
    this.#snapshot = new SnapshotSearch(member.serf, plan.snapshotSearch, clock, logger);
    this.#unanswered = new Set(plan.addresses.filter((text) => !isName(text)));
    this.#startMs = clock.nowMs();
  }

  /** True if this member has no live peers and has not left the cluster. */
  get isAlone(): boolean {
    const { serf } = this.#member;
    return serf.state === "alive" && serf.memberlist.aliveCount <= 1;
  }

  /** The members in the snapshot that this member cannot reach. Defined only while it is alone and searching. */
  get rejoinFault(): RejoinFault | undefined {
    return this.#snapshot.fault;
  }

  /**
   * Starts the loop and returns the result of the first join attempt. The first attempt skips the fallback addresses
   * from `whenAlone` and the snapshot, which Serf has just started to try. Never rejects.
   */
  start(): Promise<JoinResult> {
    this.#pause(this.#plan.pauseMaxMs);
    this.#clock.arm(this.#timer, TICK_MS);
    return this.#attempt([]);
  }

  /** Stops all join attempts and logging. */
  stop(): void {
    this.#isStopped = true;
    this.#clock.disarm(this.#timer);
  }

  /** True once this member has exchanged state with a peer. Hearing about peers through gossip is not enough. */
  get #hasCluster(): boolean {
    const { memberlist, events } = this.#member.serf;
    return !memberlist.isNew && events.hasMembership;
  }

  #onTick(): void {
    if (this.#member.serf.state !== "alive") return;
    const { isAlone } = this;
    const nowMs = this.#clock.nowMs();
    const { addresses, command, whenAlone, pauseMaxMs, keepJoining } = this.#plan;
    this.#snapshot.onTick(isAlone);
    // With nothing left to join, stop the timer to save CPU time.
    if (this.#snapshot.isOver && addresses.length === 0 && !command && !whenAlone) return;
    if (isAlone !== this.#wasAlone) this.#onChange(isAlone);
    const untilRetryMs = (this.#member.retryAtMs ?? Infinity) - nowMs;
    this.#clock.arm(this.#timer, untilRetryMs > 0 ? Math.min(untilRetryMs, TICK_MS) : TICK_MS);
    // Skip the regular attempt if a forced attempt (see `retryAtMs`) is about to start anyway.
    const isDue = nowMs >= this.#dueMs && untilRetryMs > TICK_MS;
    if (isAlone && (isDue || untilRetryMs <= 0)) void this.#attemptAlone(!isDue);
    else if (untilRetryMs <= 0) void this.#attempt([], true);
    else if (isDue && keepJoining) void this.#search(Math.max(pauseMaxMs, SEARCH_PAUSE_MS_MAX));
  }

  #onChange(isAlone: boolean): void {
    this.#wasAlone = isAlone;
    this.#hasHadOthers = true;
    this.#pauseMs = isAlone ? TICK_MS : SEARCH_PAUSE_MS;
    this.#dueMs = isAlone ? 0 : this.#clock.nowMs() + SEARCH_PAUSE_MS;
  }

  /** Schedules the next attempt and doubles the backoff. Returns the delay until that attempt. */
  #pause(maxMs: number): number {
    const pauseMs = Math.min(this.#pauseMs, maxMs);
    this.#dueMs = this.#clock.nowMs() + pauseMs;
    this.#pauseMs = 2 * pauseMs;
    return pauseMs;
  }

  /**
   * Tries to join a cluster while this member has no peers, and logs any failure.
   * @param isRetry true if `retryAtMs` triggered this attempt. In that case, failures are logged elsewhere.
   */
  async #attemptAlone(isRetry: boolean): Promise<void> {
    const pauseMs = this.#pause(this.#plan.pauseMaxMs);
    const number = ++this.#attempts;
    // An answer doesn't prove that the join found a peer, because this member may have contacted itself. The code below
    // checks `isAlone` instead.
    const { failures } = await this.#attempt(this.#plan.whenAlone?.contacts() ?? [], true);
    // Several attempts can be waiting on the same slow lookup or command, and then fail together. Log only the latest.
    if (isRetry || number !== this.#attempts || failures.length === 0) return;
    if (this.#isStopped || !this.isAlone) return;
    const text = `No other member is reachable, and a new join failed: ${
      joinFaultText(new JoinError(failures))
    }`;
    this.#faultLog.log(LogLevel.warn, `agent: ${text}, retrying in ${formatGoDuration(pauseMs)}`);
  }

  #attempt(others: readonly Contact[], withSnapshot = false): Promise<JoinResult> {
    const { addresses, command, whenAlone } = this.#plan;
    // A rejoining member needs the user events it missed.
    const replay = this.#plan.replay || this.#hasHadOthers && this.isAlone && this.#hasCluster;
    const join = (contacts: readonly Contact[]) => this.#contact(contacts, replay);
    const listed = this.#joinEach("listed", addresses, command, join);
    const joinOthers = (contacts: readonly Contact[]) => this.#contact(contacts, replay, whenAlone);
    const wanted = others.filter((one) => typeof one === "string" || this.#mayContact(addressOf(one)));
    const fallbacks = this.#joinEach("other", wanted, undefined, joinOthers);
    const withFallbacks = Promise.all([listed, fallbacks]).then(sumOf);
    const all = withSnapshot
      ? Promise.all([withFallbacks, this.#searchSnapshot()]).then(sumOf)
      : withFallbacks;
    this.#member.onAttempt(listed, withFallbacks, all);
    return all;
  }

  #contact(contacts: readonly Contact[], replay: boolean, choice?: AddressChoice): Promise<JoinResult> {
    return this.#member.contact(contacts, replay, {
      isWanted: (address) => this.#mayContact(address) && (choice?.isWanted(address) ?? true),
      onContacted: (address) => choice?.onContacted?.(address),
    });
  }

  /** False for the address of a member that left. Logs that once. */
  #mayContact(address: Address): boolean {
    const departure = this.#member.serf.departures.at(address);
    if (departure === undefined) return true;
    if (departure.skipped === undefined && !this.#isStopped) {
      this.#logger.log(
        LogLevel.info,
        `agent: Not retrying ${address}, because ${departure.name} left the cluster. ` +
          `If that host doesn't come back by itself, ${this.#member.howToJoin(String(address))}`,
      );
    }
    departure.skipped = address;
    return false;
  }

  #searchSnapshot(): Promise<JoinResult> {
    return this.#run("snapshot", () => this.#snapshot.attempt());
  }

  async #search(pauseMaxMs: number): Promise<void> {
    this.#pause(pauseMaxMs);
    void this.#searchSnapshot();
    const { addresses, command } = this.#plan;
    const names = addresses.filter(isName);
    const join = (contacts: readonly Contact[]) => this.#joinOutsiders(contacts);
    if (this.#clock.nowMs() - this.#startMs <= ADDRESS_SEARCH_MS) {
      void this.#joinEach("search", [...this.#unanswered], undefined, join);
    }
    if (names.length === 0 && command === undefined || await this.#member.isInCharge?.() === false) return;
    for (const address of [...this.#answered].slice(0, REPEATS_MAX)) this.#answered.delete(address);
    if (!this.#isStopped) void this.#joinEach("search", names, command, join);
  }

  async #joinOutsiders(contacts: readonly Contact[]): Promise<JoinResult> {
    const { serf } = this.#member;
    const before = serf.memberlist.aliveCount;
    const isOutsider = outsiderFilter(serf);
    const joined: Address[] = [];
    // Always set `replay` if we are already in a cluster. Otherwise, the join would make us discard user events that
    // are still in transit.
    const result = await this.#contact(contacts, this.#plan.replay || this.#hasCluster, {
      isWanted: (address) => isOutsider(address) && !this.#answered.has(String(address)),
      onContacted: (address) => joined.push(address),
    });
    const indirect = joined.filter(outsiderFilter(serf)).slice(0, ANSWERED_MAX - this.#answered.size);
    for (const address of indirect) this.#answered.add(String(address));
    if (joined.length > 0 && serf.memberlist.aliveCount > before && !this.#isStopped) {
      this.#logger.log(LogLevel.info, `agent: Found more members at ${joined.join(", ")}`);
      this.#member.onFound?.(joined.map(String));
    }
    return result;
  }

  /**
   * Runs several joins in parallel and combines the results. There is one join per DNS name, one for `join_command`,
   * and one for all the IP addresses. Reuses any join that is already in progress. Never rejects.
   */
  async #joinEach(
    purpose: string,
    contacts: readonly Contact[],
    command: JoinPlan["command"],
    join: (contacts: readonly Contact[]) => Promise<JoinResult>,
  ): Promise<JoinResult> {
    const known = contacts.filter((one) => !isName(one));
    const run = (source: string, work: () => Promise<JoinResult>) => this.#run(`${purpose} ${source}`, work);
    const results = [
      ...known.length > 0 ? [run("addresses", () => this.#noteAnswers(known, join))] : [],
      ...[...new Set(contacts.filter(isName))].map((name) => run(`name ${name}`, () => join([name]))),
      ...command !== undefined ? [run("command", async () => await join(await command()))] : [],
    ];
    return sumOf(await Promise.all(results));
  }

  #run(key: string, work: () => Promise<JoinResult>): Promise<JoinResult> {
    const result = this.#running.get(key) ??
      work().catch(failedJoin).finally(() => this.#running.delete(key));
    this.#running.set(key, result);
    return result;
  }

  async #noteAnswers(
    contacts: readonly Contact[],
    join: (contacts: readonly Contact[]) => Promise<JoinResult>,
  ): Promise<JoinResult> {
    // Even a failed join may have skipped some addresses because they belong to known members. Catch the error, so that
    // those addresses are still removed from `#unanswered`.
    const result = await join(contacts).catch((error) => {
      if (error instanceof JoinError) return failedJoin(error);
      throw error;
    });
    const failed = new Set(result.failures.map(({ index }) => index));
    contacts.forEach((one, index) => {
      if (typeof one === "string" && !failed.has(index)) this.#unanswered.delete(one);
    });
    return result;
  }
}

/** True if the contact requires a DNS lookup. */
export function isName(contact: Contact): contact is string {
  return typeof contact === "string" && literalJoinAddress(contact, 1) === undefined;
}

function failedJoin(cause: Error): JoinResult {
  const failures = cause instanceof JoinError ? cause.failures : [{ text: errorText(cause), cause }];
  return { contacted: 0, failures };
}
