/** Sends the report requests for one diagnosis and records any errors. */
import { isConnectionRefused } from "../../base/error_kinds.ts";
import type { AgentReport, LinkTest } from "../../report/report.ts";
import type { Peers } from "./peers.ts";

export class ReportRequests {
  readonly #peers: Pick<Peers, "askFor">;
  /**
   * Request errors, keyed by member name. An entry is removed when the member replies. No size limit is needed, because
   * a diagnosis sends only a few requests to a few dozen members.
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
   * Retries requests that failed with "connection refused" even though the member answered a TCP ping. This can happen
   * when a member starts during the diagnosis. Without a retry, the member would appear to be down.
   * @param tests this agent's link tests.
   */
  async repeatRefused(tests: readonly LinkTest[]): Promise<void> {
    const unclear = tests.filter(({ to, tcpMs }) =>
      tcpMs !== undefined && isConnectionRefused(this.#errors.get(to)?.at(-1) ?? "")
    );
    await Promise.all(unclear.map(({ to }) => this.ask(to, [])));
  }
}
