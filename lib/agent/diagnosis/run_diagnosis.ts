/**
 * Searches for problems in the cluster: collects facts within a time limit, and applies the `serf doctor` rules to
 * them.
 */
import type { SurveyedDeployment } from "../../doctor/causes/surveyed.ts";
import { diagnoseWithoutLinks, examine } from "../../doctor/diagnose.ts";
import type { Diagnosis, Facts } from "../../doctor/finding.ts";
import type { AgentReport } from "../../report/report.ts";
import { overdueAgents, publishedServices, uncheckedAgents } from "../../doctor/unchecked.ts";
import { RELEASE } from "../../version.ts";
import { waitAtMost } from "../../support/timing.ts";
import { type DiagnosingAgent, FactCollector, type Ports } from "./fact_collector.ts";

export type { DiagnosingAgent };

/** The time limit for a diagnosis. The `serf doctor` command times out half a second after this limit. */
export const LIMIT_MS = 9_000;

/**
 * Looks for problems in the cluster. Selects a sample of members and tests the network links between them.
 * @param all if true, each participating agent tests every member in the sample instead of a subset.
 * @param view redacts a report, so that findings don't reveal anything the caller is not allowed to see.
 * @param surveyed the members' deployment status, which is fetched in parallel with the diagnosis.
 */
export async function runDiagnosis(
  agent: DiagnosingAgent,
  ports: Ports,
  all: boolean,
  view = (report: AgentReport): AgentReport => report,
  surveyed: Promise<readonly SurveyedDeployment[]> = Promise.resolve([]),
): Promise<Diagnosis> {
  const collector = new FactCollector(agent, ports, all);
  let facts = undefined as Facts | undefined;
  await waitAtMost(ports.clock, collector.collect().then((result) => facts = result), LIMIT_MS);
  const others = (facts?.others ?? collector.reports).map(view);
  const head = { writtenAtMs: ports.clock.wallMs(), version: RELEASE };
  if (facts === undefined) {
    // Time ran out, so failed links may not have been retested. One failure could be just a lost packet, so don't draw
    // any conclusions about links.
    const findings = diagnoseWithoutLinks(view(agent.report()), others);
    const unchecked = "The links between members were not checked, because the agents took too long. " +
      `Their hosts are probably overloaded. ${others.length} of the other agents sent a report in time.`;
    return { ...head, findings, links: {}, unchecked, isIncomplete: true };
  }
  const deployments = await surveyed;
  const { findings, notes, drained, remarks } = examine({
    ...facts,
    self: view(facts.self),
    others,
    deployments,
  });
  const services = publishedServices(facts.self, others);
  const overdue = overdueAgents(facts, findings, remarks);
  const unchecked = uncheckedAgents(facts, findings, overdue);
  const links = Object.fromEntries(
    [facts.self, ...facts.others].map(({ name, checks: tests }) => [name, tests]),
  );
  return {
    ...head,
    findings,
    links,
    ...(unchecked !== "" && { unchecked }),
    ...(overdue.length > 0 && { isIncomplete: true }),
    ...(notes.length > 0 && { notes }),
    ...(drained.length > 0 && { drained }),
    ...(remarks.length > 0 && { remarks }),
    ...(services.length > 0 && { services }),
  };
}
