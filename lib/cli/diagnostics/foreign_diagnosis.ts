/**
 * Diagnoses cluster problems when the agent does not support the `diagnose` RPC command, as is the case with
 * HashiCorp's Serf.
 */
import { diagnoseWithoutLinks } from "../../doctor/diagnose.ts";
import type { Diagnosis, Finding } from "../../doctor/finding.ts";
import type { AgentReport, MemberReport } from "../../report/report.ts";
import { listNames } from "../../base/human_text.ts";
import { PING_ALL } from "../../rpc/messages.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { RELEASE } from "../../version.ts";
import { hashicorpReport } from "./agent_reports.ts";

/**
 * How long a query waits for acknowledgments. A diagnosis may send two queries in sequence. With the agent's default of
 * 6.4 s (for 10 to 99 members), they would exceed the time limit of `serf doctor`.
 */
const PING_NS = 2_000_000_000n;

/**
 * Diagnoses problems using only the RPC commands that HashiCorp's agents support. Takes up to 4 s.
 * @param wallMs the current time.
 */
export async function foreignDiagnosis(client: RpcClient, wallMs: number): Promise<Diagnosis> {
  const [report, first] = await Promise.all([hashicorpReport(client, wallMs), ping(client)]);
  const isSilent = (acks: ReadonlySet<string>) => ({ status, name }: MemberReport) =>
    status === "alive" && !acks.has(name);
  let silent = report.members.filter(isSilent(first));
  // Occasional packet loss is normal, so report a member only if it also fails to acknowledge a second query.
  if (silent.length > 0) silent = silent.filter(isSilent(await ping(client)));
  return {
    writtenAtMs: wallMs,
    version: RELEASE,
    findings: [...diagnoseWithoutLinks(report), ...silentMembers(report, silent)],
    links: {},
    unchecked:
      "Only member failures and query responses were checked, because this agent is HashiCorp's Serf or an " +
      "early version. To check ports, packet loss, addresses and clocks, connect to an agent that runs this version.",
  };
}

/** Sends a query to all members. @returns the names of the members that acknowledged it. */
async function ping(client: RpcClient): Promise<ReadonlySet<string>> {
  const { promise: done, resolve } = Promise.withResolvers<void>();
  const acks = new Set<string>();
  await client.query(PING_ALL, PING_NS, ({ type, from }) => {
    if (type === "ack") acks.add(from);
    else if (type === "done") resolve();
  });
  await Promise.race([done, client.closed]);
  return acks;
}

function silentMembers(report: AgentReport, silent: readonly MemberReport[]): Finding[] {
  if (silent.length === 0) return [];
  const names = silent.map(({ name }) => name);
  return [{
    code: "queries-unanswered",
    severity: "error",
    text: `${listNames(names)} ${
      names.length === 1 ? "is" : "are"
    } alive, but did not acknowledge two queries from ${report.name}.`,
    evidence: [],
    advice:
      "Check that UDP is open in both directions between these hosts and all others. Run `serf doctor` on them too.",
    members: names,
  }];
}
