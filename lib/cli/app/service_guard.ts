/** Drains an application's services on this host while a command restarts them, and sees whether they come back. */
import { DRAIN_S } from "../../app/install.ts";
import { errorText } from "../../base/error_text.ts";
import { DEFAULT_LIMITS } from "../../deploy/model/limits.ts";
import type { Platform } from "../../platform/platform.ts";
import type { AgentReport } from "../../report/report.ts";
import type { ServiceCheck } from "../../report/service_checks.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { sleep } from "../../support/timing.ts";
import { orFail } from "../command.ts";
import { printable } from "../output.ts";

const POLL_MS = 500;
/** Longer than the interval of a process's check, so that a result from before the restart cannot count. */
const STEADY_MS = 3_000;

type Host = Pick<Platform, "clock" | "ui">;

export class ServiceGuard {
  readonly #client: Pick<RpcClient, "drain" | "report">;
  readonly #host: Host;
  /**
   * Only the services that are fully in DNS. The end of a drain would also end the user's own, and the hold after a
   * failed first deployment.
   */
  readonly #targets: readonly string[];
  /** The names of the checks that passed at first. */
  readonly #passing: readonly string[];

  constructor(
    client: Pick<RpcClient, "drain" | "report">,
    report: AgentReport,
    services: readonly string[],
    host: Host,
  ) {
    const { serviceChecks = [], drains = [], members } = report;
    const published = members.find(({ name }) => name === report.name)?.tags ?? {};
    const has = (service: string, { tags }: ServiceCheck) => Object.hasOwn(tags, service);
    this.#client = client;
    this.#host = host;
    this.#targets = services.filter((service) =>
      Object.hasOwn(published, service) && serviceChecks.some((check) => has(service, check)) &&
      !drains.some(({ target }) => target.split("=")[0] === service)
    );
    this.#passing = serviceChecks
      .filter((check) => check.status === "passing" && services.some((service) => has(service, check)))
      .map(({ name }) => name);
  }

  /** The agent puts each service back into DNS only once its checks pass. */
  async whileDrained(work: () => Promise<void>): Promise<void> {
    const targets = this.#targets;
    if (targets.length === 0) return await work();
    try {
      await orFail("Error draining", this.#client.drain(true, targets));
      await sleep(this.#host.clock, DRAIN_S * 1_000);
      await work();
    } finally {
      await this.#client.drain(false, targets).catch((error) =>
        this.#host.ui.err(
          printable`Warning: the drain may not have ended: ${errorText(error)}. Run: serf drain -off ${
            targets.join(" ")
          }\n`,
        )
      );
    }
  }

  /**
   * Waits as long as a rollout would.
   * @param checkMs the handler's `check_timeout`.
   * @returns a check that passed at first, but doesn't pass steadily now.
   */
  async findLostCheck(
    signal: AbortSignal,
    checkMs: number = DEFAULT_LIMITS.checkMs,
  ): Promise<ServiceCheck | undefined> {
    const { clock } = this.#host;
    const endMs = clock.nowMs() + checkMs;
    let [earlier, steadySinceMs]: [readonly ServiceCheck[], number] = [[], clock.nowMs()];
    while (this.#passing.length > 0) {
      const { serviceChecks = [] } = await orFail("Error querying agent", this.#client.report());
      const checks = serviceChecks.filter(({ name }) => this.#passing.includes(name));
      const lost = checks.find(({ name, status, failures }) =>
        status !== "passing" || earlier.some((each) => each.name === name && each.failures < failures)
      );
      if (lost !== undefined) steadySinceMs = clock.nowMs();
      if (lost === undefined ? clock.nowMs() - steadySinceMs >= STEADY_MS : clock.nowMs() >= endMs) {
        return lost;
      }
      earlier = checks;
      signal.throwIfAborted();
      await sleep(clock, POLL_MS);
    }
    return undefined;
  }
}
