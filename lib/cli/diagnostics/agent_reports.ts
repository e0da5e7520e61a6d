/**
 * Builds status reports for agents that do not support the `report` RPC command, namely HashiCorp's Serf and early
 * versions of this program.
 */
import { ipText, joinHostPort } from "../../base/address.ts";
import { repair } from "../../base/schema.ts";
import { distanceSeconds } from "../../coordinate/coordinate.ts";
import { type AgentReport, MEMBER, type MemberReport, REPORT } from "../../report/report.ts";
import type { RpcMember } from "../../rpc/messages.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { isUnsupported } from "../../rpc/rpc_error.ts";
import { type CommandContext, orFail } from "../command.ts";
import { withClient } from "../rpc_options.ts";

/** The largest cluster for which round-trip times are estimated. Each member costs one request to the agent. */
const COORDINATES_MAX = 256;

/**
 * Connects to the agent and calls `ours`. If the agent doesn't support an RPC command, reconnects and calls `theirs`,
 * which uses only commands that all agents support.
 *
 * For HashiCorp's agents, goes straight to `theirs`, because they log an error for each unknown command.
 */
export function withEitherAgent(
  context: CommandContext,
  ours: (client: RpcClient) => Promise<number>,
  theirs: (client: RpcClient) => Promise<number>,
): Promise<number> {
  const work = withClient(context, async (client) => {
    return await (isHashicorp(await client.stats()) ? theirs : ours)(client);
  }).catch((error) => {
    // Reconnect, because the agent closes the connection after an unsupported command.
    if (isUnsupported(error)) return withClient(context, theirs);
    throw error;
  });
  return orFail("Error querying agent", work);
}

/** Only HashiCorp's agents report a Go version in their statistics. */
export function isHashicorp(stats: Awaited<ReturnType<RpcClient["stats"]>>): boolean {
  return stats.get("runtime")?.get("version")?.startsWith("go") === true;
}

/**
 * Builds a report from an agent's member list and statistics. The report lacks errors and the times of status changes,
 * because neither source includes them.
 * @param wallMs the current time.
 */
export async function hashicorpReport(client: RpcClient, wallMs: number): Promise<AgentReport> {
  const [members, stats] = await Promise.all([client.members(), client.stats()]);
  const name = stats.get("agent")?.get("name") ?? "";
  const serf = stats.get("serf") ?? new Map<string, string>();
  const count = (key: string) => Number(serf.get(key) ?? 0);
  const hasKey = serf.get("encrypted") === "true";
  const roundTrips = await roundTripsFrom(client, name, members);
  const reports = members.map((member) => memberReport(member, roundTrips.get(member.name)));
  return {
    ...repair(REPORT, {}),
    name,
    address: reports.find((member) => member.name === name)?.address ?? "",
    writtenAtMs: wallMs,
    healthScore: count("health_score"),
    aliveCount: members.filter(({ status }) => status === "alive").length,
    keys: hasKey ? ["unknown"] : [],
    // HashiCorp's agents have no option that relaxes encryption.
    ...(hasKey && isHashicorp(stats) &&
      { encryption: { acceptsUnencrypted: false, sendsUnencrypted: false } }),
    queues: { intents: count("intent_queue"), events: count("event_queue"), queries: count("query_queue") },
    members: reports,
  };
}

/** Estimates the round-trip times from the node `self` to the other members. @returns milliseconds by member name. */
async function roundTripsFrom(
  client: RpcClient,
  self: string,
  members: readonly RpcMember[],
): Promise<Map<string, number>> {
  const roundTrips = new Map<string, number>();
  if (members.length > COORDINATES_MAX) return roundTrips;
  const own = await client.coordinate(self);
  await Promise.all(
    members.filter(({ name }) => name !== self).map(async ({ name }) => {
      const other = await client.coordinate(name);
      if (own === undefined || other === undefined || own.vec.length !== other.vec.length) return;
      roundTrips.set(name, distanceSeconds(own, other) * 1_000);
    }),
  );
  return roundTrips;
}

function memberReport(member: RpcMember, roundTripMs: number | undefined): MemberReport {
  return {
    ...repair(MEMBER, {}),
    name: member.name,
    address: joinHostPort(member.addr.length === 0 ? "" : ipText(member.addr), member.port),
    status: member.status as MemberReport["status"],
    tags: Object.fromEntries(member.tags),
    protocol: member.delegateCur,
    ...(roundTripMs !== undefined && { roundTripMs }),
  };
}
