/**
 * Recognizes hosts that are restarting as part of a rollout. Their downtime is expected, so it is reported as a note
 * rather than a problem.
 */
import type { Facts, Finding, Remark } from "../finding.ts";
import type { AgentReport } from "../../report/report.ts";

export class ExpectedRestarts {
  /** Maps each host name to the name of its rollout. */
  readonly #rollouts: ReadonlyMap<string, string>;

  constructor({ self, others }: Facts) {
    const all = [self, ...others].flatMap(({ restarting = [] }) => restarting);
    this.#rollouts = new Map(all.map(({ member, name }) => [member, name]));
  }

  get members(): string[] {
    return [...this.#rollouts.keys()];
  }

  get remarks(): Remark[] {
    return Array.from(
      this.#rollouts,
      ([member, name]) => ({
        code: "host-restarts",
        text: `${member} is restarting for the rollout of '${name}'.`,
        members: [member],
      }),
    );
  }

  /** Removes the tests of links to restarting hosts, so that their failures are not blamed on the network. */
  withoutTheirLinks(facts: Facts): Facts {
    if (this.#rollouts.size === 0) return facts;
    const without = (report: AgentReport) => ({
      ...report,
      checks: report.checks.filter(({ to }) => !this.#rollouts.has(to)),
    });
    return { ...facts, self: without(facts.self), others: facts.others.map(without) };
  }

  /**
   * Drops findings that concern only restarting hosts.
   * @param findings the findings about links and absent members.
   */
  unexplained(findings: readonly Finding[]): Finding[] {
    return findings.filter(({ members }) =>
      members.length === 0 || members.some((name) => !this.#rollouts.has(name))
    );
  }
}
