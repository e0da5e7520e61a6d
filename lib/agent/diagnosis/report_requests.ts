/** The requests for reports of one diagnosis. It remembers why they have failed. */
import type { AgentReport, LinkTest } from "../../report/report.ts";
import { isRefusal } from "../../doctor/rules/failed_requests.ts";
import type { Peers } from "./peers.ts";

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

  /** True if the last request to this member failed. An answer without a report, such as HashiCorp's, is not a failure. */
  hasFailed(name: string): boolean {
    return this.#errors.has(name);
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
}
