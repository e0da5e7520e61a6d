/** Lists the cluster's services. For a single service, also fetches the reason why each failing instance is down. */
import type { Overview } from "../../report/report.ts";
import { clusterServices, type ListedCopy, type Services } from "../../report/services.ts";
import type { Peers } from "./peers.ts";

/** Maximum number of members to query. All requests are sent in parallel. */
const ASKED_MAX = 32;

/**
 * Lists all services, or one service along with the reasons for any failures.
 * @param own this agent's report.
 * @param name the service to look up, or "" to list all services without querying other members.
 */
export async function findServices(own: Overview, peers: Peers, name: string): Promise<Services> {
  const found = clusterServices(own, name);
  const [service] = found.services;
  if (name === "" || service === undefined) return found;
  const failing = new Set(
    service.copies.filter(({ state }) => state === "failing").map(({ member }) => member),
  );
  const others = [...failing].filter((member) => member !== own.name).slice(0, ASKED_MAX);
  const answers = await Promise.all(others.map((member) => peers.askFor(member, [])));
  const checksOf = new Map([own, ...answers].map((report) => [report?.name, report?.serviceChecks]));
  const withReason = (copy: ListedCopy): ListedCopy => {
    const check = checksOf.get(copy.member)?.find(({ status, tags }) =>
      status === "failing" && tags[name] === copy.value
    );
    if (check === undefined || copy.state !== "failing") return copy;
    return {
      ...copy,
      reason: check.reason,
      ...check.explanation && { explanation: check.explanation.lines },
    };
  };
  return { ...found, services: [{ ...service, copies: service.copies.map(withReason) }] };
}
