/** Measures links to other members, and asks their agents for reports. */
import { setNewest } from "../../base/newest_entries.ts";
import type { Clock } from "../../base/ports.ts";
import type { MemberHistory } from "../../report/member_history.ts";
import type { AgentReport, LinkTest } from "../../report/report.ts";
import { hasExtension } from "../../serf/extension.ts";
import type { Serf } from "../../serf/serf.ts";
import { PeerFailures } from "./peer_failures.ts";
import { decodeReport, encodeRequest } from "./report_exchange.ts";

/** Maximum number of links tested per call to {@linkcode Peers.testLinks}. */
const LINK_TESTS_MAX = 32;
/**
 * Maximum number of stored link test results. There is room for several batches, so that overlapping diagnoses don't
 * evict each other's results.
 */
const RESULTS_MAX = 4 * LINK_TESTS_MAX;
/** Maximum number of members queried per call to {@linkcode Peers.learnVersions}. */
const VERSIONS_MAX = 64;
/**
 * The same limit for a caller that needs only the failed members, once {@linkcode VERSIONS_MAX} members have been asked.
 * By then, one of them has probably told, although HashiCorp's agents and later joiners cannot.
 */
const WITNESSES_MAX = 1;
/** Timeout for connecting to another agent and fetching its report, excluding {@linkcode Peers.slackMs}. */
const REPORT_MS = 1_500;
/** A request that fails after this long has timed out. Other failures are immediate. */
const SILENT_MS = 1_000;
/** The longest round-trip time that the default timeouts allow for. Each TCP request takes two round trips. */
const ROUND_TRIP_MS = 500;
/**
 * Upper limit on the round-trip time used to calculate timeouts. Keeps a diagnosis from exceeding the 9.5 s timeout in
 * `serf doctor`.
 */
const ROUND_TRIP_MS_MAX = 800;

export class Peers {
  readonly failures: PeerFailures;
  readonly #serf: Serf;
  readonly #history: MemberHistory;
  readonly #clock: Clock;
  /** The members whose last poll timed out. Beyond RESULTS_MAX entries, the oldest is removed. */
  readonly #silent = new Map<string, "asking" | "idle">();
  // The latest link test for each member. Beyond RESULTS_MAX entries, the oldest is removed.
  readonly #results = new Map<string, LinkTest>();
  #askedCount = 0;
  /** The running call of {@linkcode catchUp}. */
  #catchingUp: { readonly countMax: number; readonly done: Promise<unknown> } | undefined = undefined;

  constructor(serf: Serf, history: MemberHistory, clock: Clock) {
    this.failures = new PeerFailures(serf, clock);
    this.#serf = serf;
    this.#history = history;
    this.#clock = clock;
  }

  /**
   * Extra milliseconds to add to timeouts on a slow network. Without this allowance, every TCP request on such a
   * network would time out, and TCP would appear to be blocked.
   */
  get slackMs(): number {
    const roundTripMs = Math.min(this.#history.typicalRoundTripMs, ROUND_TRIP_MS_MAX);
    return 2 * Math.max(0, roundTripMs - ROUND_TRIP_MS);
  }

  /** Returns the latest link test for each member, oldest first. */
  results(): LinkTest[] {
    return [...this.#results.values()];
  }

  /**
   * Tests whether packets reach these members over UDP and TCP. Ignores unknown names and the local node. Resolves when
   * all tests have finished.
   */
  async testLinks(names: readonly string[]): Promise<void> {
    const { slackMs } = this;
    await Promise.all(
      names.filter((name) => this.#isOther(name)).slice(0, LINK_TESTS_MAX).map((name) =>
        new Promise<void>((resolve) => {
          this.#serf.testLink(name, (result) => {
            if (result !== undefined) this.#keep(result);
            resolve();
          }, slackMs);
        })
      ),
    );
  }

  /**
   * Requests a report from another agent.
   * @param test names of members for the other agent to test. The results appear in a later report, not this one.
   * @param onEnd called with the error, or with undefined on success.
   * @returns undefined if the member is unknown or sends no report.
   */
  async askFor(
    name: string,
    test: readonly string[],
    onEnd?: (error: Error | undefined) => void,
  ): Promise<AgentReport | undefined> {
    if (!this.#isOther(name)) return undefined;
    const limitMs = REPORT_MS + this.slackMs;
    const report = await reportFrom((done) =>
      this.#serf.ask(name, encodeRequest(test), limitMs, (error, answer) => {
        onEnd?.(
          error ?? (answer?.length === 0 ? new Error("the agent is receiving too many requests") : undefined),
        );
        done(error, answer);
      })
    );
    if (report === null) this.#history.askLater(name);
    else this.#history.setVersion(name, report?.version ?? "");
    if (report) this.failures.onReport(name, report);
    return report ? { ...report, name } : undefined;
  }

  /** True if the member is known to run this implementation rather than HashiCorp's. */
  isOurs(name: string): boolean {
    const member = this.#serf.member(name);
    return member !== undefined && (hasExtension(member) || this.#history.of(name).version !== "");
  }

  /** Requests the software version from members that have not been asked yet. */
  async learnVersions(countMax = VERSIONS_MAX): Promise<void> {
    const names = [...this.#history.unasked().take(countMax)];
    this.#askedCount += names.length;
    // Mark the members as asked, so that a concurrent call does not ask them again.
    for (const name of names) this.#history.setVersion(name, "");
    await Promise.all(names.map((name) => this.#poll(name)));
  }

  /** Requests one member's software version, unless it has been asked. */
  async learnVersion(name: string): Promise<void> {
    await (this.#history.isUnasked(name) ? this.#poll(name) : this.#catchingUp?.done);
  }

  /** Asks the members for what gossip does not carry: their versions, and the failed members that only they list. */
  catchUp(needsVersions: boolean): Promise<unknown> {
    const countMax = needsVersions ? VERSIONS_MAX : Math.max(WITNESSES_MAX, VERSIONS_MAX - this.#askedCount);
    if (this.#catchingUp !== undefined && this.#catchingUp.countMax >= countMax) return this.#catchingUp.done;
    const done = Promise.all([this.#catchingUp?.done ?? this.refreshFailures(), this.learnVersions(countMax)])
      .finally(() => {
        if (this.#catchingUp?.done === done) this.#catchingUp = undefined;
      });
    this.#catchingUp = { countMax, done };
    return done;
  }

  /** Sends no request unless a peer has listed a member that this agent doesn't know. */
  refreshFailures(): Promise<void> {
    return this.failures.refresh((peer) => this.#poll(peer));
  }

  /** Returns the name of the agent that answers at this member's advertised address, if any. */
  async whoAnswersFor(name: string): Promise<string | undefined> {
    const { memberlist } = this.#serf;
    const address = memberlist.node(name)?.address;
    if (address === undefined) return undefined;
    const node = { name: "", address };
    return (await reportFrom((done) => memberlist.ask(node, encodeRequest([]), REPORT_MS, done)))?.name;
  }

  /**
   * Requests a member's report, but doesn't wait for it if the last request timed out. Otherwise, one blocked port would
   * delay every answer of this agent.
   */
  async #poll(name: string): Promise<void> {
    const state = this.#silent.get(name);
    if (state === "asking") return;
    if (state === "idle") this.#silent.set(name, "asking");
    const startMs = this.#clock.nowMs();
    const asked = this.askFor(name, []).then((report) => {
      const isSilent = report === undefined && this.#clock.nowMs() - startMs >= SILENT_MS;
      if (isSilent) setNewest(this.#silent, name, "idle", RESULTS_MAX);
      else this.#silent.delete(name);
    });
    if (state === undefined) await asked;
  }

  #isOther(name: string): boolean {
    return name !== this.#serf.localMember().name && this.#serf.member(name) !== undefined;
  }

  #keep(result: LinkTest): void {
    setNewest(this.#results, result.to, result, RESULTS_MAX);
  }
}

/**
 * Requests a report and decodes it. Resolves to one of these values:
 *
 * - The report, on success.
 * - `undefined` if the agent doesn't support reports.
 * - `null` if the agent is unreachable or is throttling requests.
 *
 * @param ask sends the request, and calls `done` with the answer.
 */
export function reportFrom(
  ask: (done: Parameters<Serf["ask"]>[3]) => void,
): Promise<AgentReport | null | undefined> {
  return new Promise((resolve) =>
    ask((error, answer) => {
      if (error !== undefined || answer?.length === 0) resolve(null);
      else resolve(answer && decodeReport(answer));
    })
  );
}
