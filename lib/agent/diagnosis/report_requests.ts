/** The requests for reports of one diagnosis. It remembers why they have failed. */
import type { AgentReport, LinkTest } from "../../health/report.ts";
import { isRefusal, isStalled, TIMEOUTS_MIN } from "../../health/rules/failed_requests.ts";
import type { Peers } from "./peers.ts";

/** If a ping over TCP takes longer, a request can time out on a sound link. */
const PROMPT_MS = 500;

export class ReportRequests {
  readonly #peers: Pick<Peers, "askFor">;
  /** For each asked member, the errors since its last answer. A diagnosis asks a few dozen members a few times. */
  readonly #errors = new Map<string, readonly string[]>();

  constructor(peers: Pick<Peers, "askFor">) {
    this.#peers = peers;
  }

  /** For `Facts.failedRequests`. */
  get failures(): Record<string, readonly string[]> {
    return Object.fromEntries(this.#errors);
  }

  /** See {@linkcode Peers.askFor}. */
  ask(name: string, test: readonly string[]): Promise<AgentReport | undefined> {
    return this.#peers.askFor(name, test, (error) => {
      if (error === undefined) this.#errors.delete(name);
      else this.#errors.set(name, [...this.#errors.get(name) ?? [], error.message]);
    });
  }

  /**
   * Asks the members once more that have refused a request, but have answered a ping over TCP. Otherwise, an agent that
   * has started during the diagnosis would look like one that has ended.
   * @param tests those of this agent.
   */
  async repeatRefused(tests: readonly LinkTest[]): Promise<void> {
    const unclear = tests.filter(({ to, tcpMs }) =>
      tcpMs !== undefined && isRefusal(this.#errors.get(to)?.at(-1))
    );
    await Promise.all(unclear.map(({ to }) => this.ask(to, [])));
  }

  /**
   * Repeats each request that timed out although the member answered its ping quickly. This shows whether the
   * timeouts persist. It takes at most 3 s.
   * @param tests those of this agent.
   */
  async repeatStalled(tests: readonly LinkTest[]): Promise<void> {
    const isUnclear = (name: string) => {
      const errors = this.#errors.get(name);
      return errors !== undefined && errors.length < TIMEOUTS_MIN && errors.every(isStalled);
    };
    const prompt = tests.filter(({ tcpMs = Infinity }) => tcpMs < PROMPT_MS);
    await Promise.all(prompt.map(async ({ to }) => {
      for (let count = 1; count < TIMEOUTS_MIN && isUnclear(to); count++) await this.ask(to, []);
    }));
  }
}
