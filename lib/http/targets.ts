/**
 * Lists cluster members as scrape targets for Prometheus HTTP service discovery. See
 * https://prometheus.io/docs/prometheus/latest/http_sd/
 */
import { joinHostPort, parseIp } from "../base/address.ts";
import { splitHostPort } from "../base/host_port.ts";
import { listOf, mapOf, objectOf, type Of, TEXT } from "../base/schema.ts";
import type { MemberReport } from "../report/report.ts";
import { servicesOf } from "../report/services.ts";
import { HttpError } from "./http_error.ts";
import { portNumber, refuseOthers, single, tagFilter } from "./parameters.ts";

export const TARGETS = listOf(objectOf({ targets: listOf(TEXT), labels: mapOf(TEXT) }));

/**
 * Lists the members that match every `tag` parameter, using the given `port`. With `service`, lists their copies of
 * that service instead. Failed members are included, because Prometheus does not alert on a target that disappears.
 * Members that left gracefully are omitted.
 * @throws {HttpError} 400.
 */
export function targetsOf(members: readonly MemberReport[], query: URLSearchParams): Of<typeof TARGETS> {
  refuseOthers(query, ["port", "service", "tag"]);
  const service = single(query, "service");
  const hasTags = tagFilter(query);
  if (service === "") throw new HttpError(400, "The 'service' parameter cannot be empty.");
  const port = service !== undefined && !query.has("port") ? undefined : portNumber(query);
  const isWanted = ({ status, tags }: MemberReport) => ["alive", "failed"].includes(status) && hasTags(tags);
  return members.filter(isWanted).flatMap((member) => {
    const { host } = splitHostPort(member.address);
    const labels = labelsOf(member);
    // The agent may not know the member's address yet.
    if (parseIp(host) === undefined) return [];
    if (service === undefined) return { targets: [joinHostPort(host, port!)], labels };
    return (servicesOf([member], service).services[0]?.copies ?? []).flatMap(
      ({ port: own, value, state }) => {
        const ofCopy = { __meta_serf_service: service, __meta_serf_value: value, __meta_serf_state: state };
        const used = port ?? own;
        return used === undefined
          ? []
          : { targets: [joinHostPort(host, used)], labels: { ...labels, ...ofCopy } };
      },
    );
  });
}

/**
 * Builds a member's labels. They all start with `__meta_`, so Prometheus drops them after relabelling. This keeps a
 * member from setting labels such as `job` or `__scheme__` through its tags, and a tag change from starting a new time
 * series.
 */
function labelsOf({ name, status, tags }: MemberReport): Record<string, string> {
  const ofTags = Object.entries(tags).map(([key, value]) => {
    return [`__meta_serf_tag_${key.replace(/[^a-zA-Z0-9_]/g, "_")}`, value] as const;
  });
  return { __meta_serf_name: name, __meta_serf_status: status, ...Object.fromEntries(ofTags) };
}
