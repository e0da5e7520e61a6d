/** Sends the report requests for one diagnosis and records any errors. */
import type { AgentReport, LinkTest } from "../../report/report.ts";
import { isRefusal } from "../../doctor/rules/failed_requests.ts";
import type { Peers } from "./peers.ts";

export class ReportRequests {
  readonly #peers: Pick<Peers, "askFor">;
  /**
   * The errors from requests to each member, cleared when that member replies. The map stays small, because a diagnosis
   * contacts only a few dozen members, a few times each.
   */
  readonly #errors = new Map<string, readonly string[]>();

  constructor(peers: Pick<Peers, "askFor">) {
    this.#peers = peers;
  }

  /** The recorded errors, in the format of `Facts.failedRequests`. */
  get failures(): Record<string, readonly string[]> {
    return Object.fromEntries(this.#errors);
  }

  /**
   * True if the last request to this member failed. HashiCorp's agent replies without a report, but that doesn't count
   * as a failure.
   */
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
   * Repeats the request to each member that refused the connection but answered a TCP ping. Its agent may have started
   * during the diagnosis, and the refused connection would wrongly suggest that it had exited.
   * @param tests this agent's link tests.
   */
  async repeatRefused(tests: readonly LinkTest[]): Promise<void> {
    const unclear = tests.filter(({ to, tcpMs }) =>
      tcpMs !== undefined && isRefusal(this.#errors.get(to)?.at(-1))
    );
    await Promise.all(unclear.map(({ to }) => this.ask(to, [])));
  }
}
