/** Joins the cluster at the configured addresses, for as long as a member runs. See interfaces.md 2.13. */
import type { Address } from "../../base/address.ts";
import { errorText } from "../../base/error_text.ts";
import { JoinError } from "../../base/errors.ts";
import { formatGoDuration } from "../../base/go_duration.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { JoinResult } from "../../memberlist/push_pull/joiner.ts";
import type { Serf } from "../../serf/serf.ts";
import { type AddressChoice, type Contact, sumOf } from "../contact.ts";
import { joinFaultText } from "../join_fault.ts";
import { literalJoinAddress } from "../resolver.ts";
import { outsiderFilter } from "./outsiders.ts";

/** The time between two looks at the member list, and the first pause of a member that is alone. */
const TICK_MS = 1_000;
/** The first and the longest pause between two searches. With the gossip that follows, two minutes are enough. */
const SEARCH_PAUSE_MS = 5_000;
const SEARCH_PAUSE_MS_MAX = 60_000;
/** An IP address that never answered is searched for this time after the start. Later, another cluster may have it. */
const ADDRESS_SEARCH_MS = 15 * 60_000;
/**
 * An address that no member advertises can still lead to the own cluster, as a public address or a load balancer does.
 * Each search joins only this number of them again, in turn.
 */
const REPEATS_MAX = 3;
/** The maximum number of such addresses that are remembered. */
const ANSWERED_MAX = 4_096;
/** The maximum burst and average rate of log lines. A member can stay alone for ever, for example on purpose. */
const LINES_BURST = 5;
const LINES_PER_SECOND = 1 / 600;

/** What to join, and how often. */
export interface JoinPlan {
  /** Names and IP addresses at which any member is joined. */
  readonly addresses: readonly string[];
  /** Returns more of them. It can take long, and fail. */
  readonly command?: (() => Promise<readonly string[]>) | undefined;
  /** Returns what is tried only while the member is alone. @param isReturn true if it has had other members. */
  whenAlone(isReturn: boolean): readonly Contact[];
  /** The longest pause of a member that is alone. */
  readonly pauseMaxMs: number;
  /** True if the first join also delivers the user events from before it. */
  readonly replay: boolean;
  /** True if a member that has others searches for more. */
  readonly keepJoining: boolean;
}

/** The member that a {@linkcode JoinLoop} works for. */
export interface JoiningMember {
  readonly serf: Pick<Serf, "state" | "memberlist" | "members" | "events">;
  /** See `contact()`. */
  contact(contacts: readonly Contact[], replay: boolean, choice?: AddressChoice): Promise<JoinResult>;
  /** The time of the monotonic clock at which the member wants an attempt even if it has others; else Infinity. */
  readonly retryAtMs?: number;
  /**
   * Called when an attempt begins. The promises never reject.
   * @param listed the result of the plan's `addresses` and `command`.
   * @param all also has the result of `whenAlone`.
   */
  onAttempt(listed: Promise<JoinResult>, all: Promise<JoinResult>): void;
  /** Resolves to false if another member searches at the same names, and with the same command. */
  isInCharge?(): Promise<boolean>;
  /** Called after a search has found new members at these addresses. */
  onFound?(addresses: readonly string[]): void;
}

/**
 * What the loop does depends on the member list:
 * ```
 * the member    contacts                                                          pauses grow
 * is alone      attempt: the whole plan                                           from 1 s to pauseMaxMs
 * has others    search: the addresses that no live member has, of names, of the   from 5 s to 1 min
 *               command, and of IP addresses that never answered
 * ```
 * Serf contacts failed members again, but only at their old addresses, and it knows nothing of members that it never met.
 *
 * Each name, the command, and the IP addresses together are the sources. No source waits for another one, and the pauses
 * wait for none. A source that is still busy is not started again.
 */
export class JoinLoop {
  readonly #member: JoiningMember;
  readonly #plan: JoinPlan;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #faultLog: LogLimiter;
  readonly #timer = new Timer(() => this.#onTick());
  /** The busy sources: at most two entries for each source, one of an attempt and one of a search. */
  readonly #running = new Map<string, Promise<JoinResult>>();
  /** The IP addresses of the plan that have not answered, and belong to no member. */
  readonly #unanswered: Set<string>;
  /** The addresses that have answered a search and are no member's, the oldest first. At most ANSWERED_MAX entries. */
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
    this.#unanswered = new Set(plan.addresses.filter((text) => !isName(text)));
    this.#startMs = clock.nowMs();
  }

  /** True if no other live member is known, and this one has not left. */
  get isAlone(): boolean {
    const { serf } = this.#member;
    return serf.state === "alive" && serf.memberlist.aliveCount <= 1;
  }

  /** Makes the first attempt, without `whenAlone`. @returns its result. Never rejects. */
  start(): Promise<JoinResult> {
    this.#pause(this.#plan.pauseMaxMs);
    this.#clock.arm(this.#timer, TICK_MS);
    return this.#attempt([]);
  }

  /** Contacts nothing more, and logs nothing more. */
  stop(): void {
    this.#isStopped = true;
    this.#clock.disarm(this.#timer);
  }

  /** False if this member has at most heard of others by gossip. */
  get #hasCluster(): boolean {
    const { memberlist, events } = this.#member.serf;
    return !memberlist.isNew && events.hasMembership;
  }

  #onTick(): void {
    if (this.#member.serf.state !== "alive") return;
    const { isAlone } = this;
    const nowMs = this.#clock.nowMs();
    const { pauseMaxMs, keepJoining } = this.#plan;
    if (isAlone !== this.#wasAlone) this.#onChange(isAlone);
    const untilRetryMs = (this.#member.retryAtMs ?? Infinity) - nowMs;
    this.#clock.arm(this.#timer, untilRetryMs > 0 ? Math.min(untilRetryMs, TICK_MS) : TICK_MS);
    // A retry that is about to begin takes the place of the loop's own attempt.
    const isDue = nowMs >= this.#dueMs && untilRetryMs > TICK_MS;
    if (isAlone && (isDue || untilRetryMs <= 0)) void this.#attemptAlone(!isDue);
    else if (untilRetryMs <= 0) void this.#attempt([]);
    else if (isDue && keepJoining) void this.#search(Math.max(pauseMaxMs, SEARCH_PAUSE_MS_MAX));
  }

  #onChange(isAlone: boolean): void {
    this.#wasAlone = isAlone;
    this.#hasHadOthers = true;
    this.#pauseMs = isAlone ? TICK_MS : SEARCH_PAUSE_MS;
    this.#dueMs = isAlone ? 0 : this.#clock.nowMs() + SEARCH_PAUSE_MS;
  }

  /** Begins the next pause, which is twice as long as the last one. @returns its length. */
  #pause(maxMs: number): number {
    const pauseMs = Math.min(this.#pauseMs, maxMs);
    this.#dueMs = this.#clock.nowMs() + pauseMs;
    this.#pauseMs = 2 * pauseMs;
    return pauseMs;
  }

  /** @param isRetry true if the member has asked for the attempt. It then logs a failure itself. */
  async #attemptAlone(isRetry: boolean): Promise<void> {
    const pauseMs = this.#pause(this.#plan.pauseMaxMs);
    const number = ++this.#attempts;
    // If the list has this member's own address, the join succeeds although all other addresses fail.
    const { failures } = await this.#attempt(this.#plan.whenAlone(this.#hasHadOthers));
    // All attempts that have waited for a slow source end together. One line is enough.
    if (isRetry || number !== this.#attempts || failures.length === 0) return;
    if (this.#isStopped || !this.isAlone) return;
    const text = `No other member is reachable, and a new join failed: ${
      joinFaultText(new JoinError(failures))
    }`;
    this.#faultLog.log(LogLevel.warn, `agent: ${text}, retrying in ${formatGoDuration(pauseMs)}`);
  }

  #attempt(others: readonly Contact[]): Promise<JoinResult> {
    const { addresses, command } = this.#plan;
    // A member that returns needs the user events that it has missed.
    const replay = this.#plan.replay || this.#hasHadOthers && this.isAlone && this.#hasCluster;
    const join = (contacts: readonly Contact[]) => this.#member.contact(contacts, replay);
    const listed = this.#joinEach("listed", addresses, command, join);
    const all = Promise.all([listed, this.#joinEach("other", others, undefined, join)]).then(sumOf);
    this.#member.onAttempt(listed, all);
    return all;
  }

  async #search(pauseMaxMs: number): Promise<void> {
    this.#pause(pauseMaxMs);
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
    // If a member of a cluster ignored old events, it could lose those that are on their way there.
    const result = await this.#member.contact(contacts, this.#plan.replay || this.#hasCluster, {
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

  /** Starts each source that is not busy. @returns the sum of the results of all sources. Never rejects. */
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
    // A search skips the addresses of members. They count as answered, even if all the others fail.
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

/** True for a text that needs a lookup. */
export function isName(contact: Contact): contact is string {
  return typeof contact === "string" && literalJoinAddress(contact, 1) === undefined;
}

function failedJoin(cause: Error): JoinResult {
  const failures = cause instanceof JoinError ? cause.failures : [{ text: errorText(cause), cause }];
  return { contacted: 0, failures };
}
