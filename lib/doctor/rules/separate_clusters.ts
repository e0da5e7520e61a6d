/** Reports agents that respond at a join address but are not members of this cluster. */
import { shellCommand } from "../../base/shell_command.ts";
import { advise } from "../advice.ts";
import type { Finding } from "../finding.ts";
import type { AgentReport } from "../../report/report.ts";
import { listNames } from "../../base/human_text.ts";

/** An agent that has the same key and label, but is not a member. */
export interface Outsider {
  readonly address: string;
  /** Undefined for HashiCorp's agents. */
  readonly report: Pick<AgentReport, "name" | "aliveCount"> | undefined;
}

/**
 * @param self the name of the agent that has the join addresses.
 * @param options the options that can have supplied them.
 */
export function separateClusters(
  self: string,
  outsiders: readonly Outsider[],
  options = "retry_join",
): Finding[] {
  const addresses = outsiders.map(({ address }) => address);
  const [first] = addresses;
  if (first === undefined) return [];
  const who = addresses.length === 1
    ? "An agent outside this cluster answers"
    : "Agents outside this cluster answer";
  return [{
    code: "clusters-separate",
    severity: "warning",
    text: `${who} at ${listNames(addresses)}, listed in ${options} on ${self}.`,
    evidence: outsiders.slice(0, 8).map(({ address, report }) => {
      if (report === undefined) return `The agent at ${address} does not report its name.`;
      const company = report.aliveCount > 1 ? `in a cluster of ${report.aliveCount}` : "alone";
      return `${report.name} is running at ${address}, ${company}.`;
    }),
    advice: advise`If they belong together, run \`${
      shellCommand("serf join", { name: first })
    }\`. If not, correct ${options}.`,
    members: addresses,
  }];
}
