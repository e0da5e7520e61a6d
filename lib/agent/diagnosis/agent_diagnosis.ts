/**
 * Runs a full diagnosis of the cluster. Also checks whether any `retry_join` address belongs to an agent in a different
 * cluster.
 */
import type { Address } from "../../base/address.ts";
import type { Clock } from "../../base/ports.ts";
import type { Schema } from "../../base/schema.ts";
import { type Outsider, separateClusters } from "../../doctor/rules/separate_clusters.ts";
import type { Diagnosis, Finding } from "../../doctor/finding.ts";
import type { GossipTransport, Platform } from "../../platform/platform.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { Serf } from "../../serf/serf.ts";
import type { AgentConfig } from "../config/agent_config.ts";
import { outsiderFilter } from "../join/outsiders.ts";
import { resolveJoinAddress } from "../resolver.ts";
import { waitAtMost } from "../../support/timing.ts";
import { findDefaultFiles } from "./default_files.ts";
import { reportFrom } from "./peers.ts";
import { encodeRequest } from "./report_exchange.ts";
import { type DiagnosingAgent, LIMIT_MS, runDiagnosis } from "./run_diagnosis.ts";
import { withoutRefusedRollbacks } from "./rollback_preview.ts";
import { hasLeft } from "../../peers/roster.ts";
import { guestView } from "../../base/guest_view.ts";
import type { Deployments } from "../../deploy/deployments.ts";
import { surveyedDeployments } from "./surveyed_deployments.ts";
import { versionsDiffer } from "./versions_differ.ts";
import { type AgentReport, type Refusal, REPORT } from "../../report/report.ts";
import { REFUSAL_MS } from "../../doctor/refusals.ts";
import { DEPLOYED } from "../../deploy/model/inventory.ts";

/**
 * Time limit for resolving and querying the `retry_join` addresses. The rest of the diagnosis runs in parallel and
 * takes at least as long, so this adds no delay.
 */
const LOOK_MS = 1_800;
/** Grace period for joining the cluster. An agent with less uptime than this is not reported as a non-member. */
const JOIN_MS = 5_000;
/** Maximum number of addresses to query. */
const ADDRESSES_MAX = 32;
/**
 * Maximum number of pings to send when checking whether an unidentified agent is a member. An agent only answers pings
 * addressed to its own name, so the check needs one ping for each live member's name. The check is skipped in clusters
 * with more live members than this.
 */
const GUESSES_MAX = 32;

/** The parts of the agent that a diagnosis needs. */
export interface AgentParts {
  readonly config: AgentConfig;
  readonly serf: Serf;
  readonly transport: GossipTransport;
  readonly deployments: Pick<Deployments, "report" | "inspectDisk" | "survey" | "files" | "planRollback">;
  readonly reporter: DiagnosingAgent & { readonly refusals: readonly Refusal[] };
}

/** See {@linkcode runDiagnosis}. */
export async function diagnoseAgent(
  agent: AgentParts,
  platform: Platform,
  all: boolean,
  forGuest: boolean,
): Promise<Diagnosis> {
  const beganMs = platform.clock.nowMs();
  const view = <T>(schema: Schema<T>, value: T) => forGuest ? guestView(schema, value) : value;
  const survey = agent.deployments.survey().then(async (survey) => {
    const deployed = view(DEPLOYED, await survey.deployed("", false));
    const asker = { search: agent.deployments.files.search, clock: platform.clock };
    const defaultFiles = await findDefaultFiles(asker, deployed.deployments, hasFailingCopy(agent.serf));
    return { deployed, defaultFiles };
  });
  const surveyed = survey.then(({ deployed, defaultFiles }) => surveyedDeployments(deployed, defaultFiles));
  const [diagnosis, outsiders, { deployed, defaultFiles }] = await Promise.all([
    runDiagnosis(agent.reporter, platform, all, (report) => view(REPORT, report), surveyed),
    findOutsiders(agent, platform),
    survey,
    surveyed,
  ]);
  let findings: readonly Finding[] = [
    ...diagnosis.findings,
    ...separateClusters(agent.config.nodeName, outsiders, joinOptionsOf(agent.config)),
    ...versionsDiffer(deployed, diagnosis.findings, defaultFiles, (name) => hasLeft(agent.serf.member(name))),
  ];
  const names = deployed.deployments.map(({ name }) => name);
  const checking = withoutRefusedRollbacks(findings, names, agent.deployments).then((checked) =>
    findings = checked
  );
  await waitAtMost(platform.clock, checking, Math.max(0, beganMs + LIMIT_MS - platform.clock.nowMs()));
  return { ...diagnosis, findings };
}

function joinOptionsOf({ retryJoin, startJoin, joinCommand }: AgentParts["config"]): string {
  const options = { retry_join: retryJoin, start_join: startJoin, join_command: joinCommand };
  return Object.entries(options).filter(([, { length }]) => length > 0).map(([key]) => key).join(" or ");
}

function hasFailingCopy(serf: Serf): boolean {
  return serf.members().some(({ news }) => news?.copies?.some(({ state }) => state === "failing"));
}

/**
 * Looks for agents that answer at a `retry_join` address, or at another join address whose member left, but are not
 * members of this cluster. The requests carry no cluster state, so they never cause a join.
 */
async function findOutsiders(
  { serf, config, reporter, transport }: AgentParts,
  platform: Platform,
): Promise<Outsider[]> {
  const options = { defaultPort: transport.bound.port, family: config.preferFamily };
  // Skip hosts that were recently rejected by `allowed_networks`. They could not join this cluster anyway.
  const refused = new Set(
    reporter.refusals.filter(({ reason, atMs }) =>
      reason === "network" && platform.clock.wallMs() - atMs <= REFUSAL_MS
    ).map(({ host }) => host),
  );
  const isOutsider = outsiderFilter(serf);
  const found: Outsider[] = [];
  let room = ADDRESSES_MAX;
  const look = async (text: string, isWanted: (address: Address) => boolean = () => true) => {
    const addresses = (await resolveJoinAddress(text, options, platform).catch(() => [])).filter(isWanted);
    await Promise.all(
      addresses.filter((to) => isOutsider(to) && !refused.has(to.host) && room-- > 0).map(async (to) => {
        const outsider = await outsiderAt(serf, platform.clock, to);
        if (outsider !== undefined) found.push(outsider);
      }),
    );
  };
  const texts = [...config.retryJoin, ...serf.departures.skipped.map(String)];
  const looks = [
    ...texts.map((text) => look(text)),
    // An agent with peers doesn't retry `start_join`, so it has had no occasion to skip these addresses.
    ...config.startJoin.map((text) => look(text, (to) => serf.departures.at(to) !== undefined)),
  ];
  await waitAtMost(platform.clock, Promise.all(looks), LOOK_MS);
  return found.toSorted((a, b) => a.address < b.address ? -1 : 1);
}

/**
 * Looks for a non-member agent at `address`. Membership is checked by name, because a member can have several
 * addresses.
 */
async function outsiderAt(serf: Serf, clock: Clock, address: Address): Promise<Outsider | undefined> {
  const ask = (name: string) =>
    reportFrom((done) => serf.memberlist.ask({ name, address }, encodeRequest([]), LOOK_MS, done));
  const report = await ask("");
  if (report === null || report !== undefined && isOfMember(report, serf, clock)) return undefined;
  if (report !== undefined && isListedElsewhere(report, address, serf)) return undefined;
  if (report !== undefined && report.writtenAtMs - report.startedAtMs < JOIN_MS) return undefined;
  if (report === undefined) {
    // HashiCorp's agents and embedded nodes don't send reports, so the peer's name is unknown. Ping the peer once with
    // each member's name. The peer only answers to its own name, so an answer proves that it is a member.
    const live = serf.members().filter(({ name }) => serf.memberlist.liveNode(name) !== undefined);
    if (live.length > GUESSES_MAX) return undefined;
    for (const { name } of live) if (await ask(name) !== null) return undefined;
  }
  return { address: String(address), report };
}

/** True if the report comes from a live member, or from one that has left but not yet exited. */
function isOfMember({ name, startedAtMs, writtenAtMs }: AgentReport, serf: Serf, clock: Clock): boolean {
  const member = serf.member(name);
  const isEnding = member?.status === MemberStatus.left &&
    writtenAtMs - startedAtMs > clock.nowMs() - member.goneMs;
  return isEnding || serf.memberlist.liveNode(name) !== undefined;
}

/**
 * True for a failed member that answered at `address`, but advertises another one. Its unreachable address has a finding
 * of its own, and a join would not help.
 */
function isListedElsewhere(report: AgentReport, address: Address, serf: Serf): boolean {
  const member = serf.member(report.name);
  return member?.status === MemberStatus.failed && report.address === String(member.address) &&
    report.address !== String(address);
}
