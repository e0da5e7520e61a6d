/** The route table for the HTTP API. Deployment routes are defined in deploy_routes.ts. */
import { encodeBase64 } from "../base/base64.ts";
import { described, FLAG, listOf, mapOf, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";
import { DIAGNOSIS } from "../doctor/finding.ts";
import { CLUSTER_HISTORY } from "../history/schema.ts";
import { MEMBER, type MemberReport, REPORT } from "../report/report.ts";
import { SERVICES, type Services } from "../report/services.ts";
import { type ClusterSource, COORDINATE, KEYS } from "./cluster_source.ts";
import { HttpError } from "./http_error.ts";
import { openApiDocument } from "./openapi.ts";
import { switchIn, tagFilter } from "./parameters.ts";
import { BASE64, decodePayload, orRefuse } from "./payloads.ts";
import { DEPLOY_ROUTES } from "./deploy_routes.ts";
import { EVENTS_TYPE, jsonResponse, type Route, TEXT_TYPE, textResponse } from "./route.ts";
import { encodeEvent } from "./server_sent_events.ts";
import { TARGETS, targetsOf } from "./targets.ts";

/** The content type that Prometheus expects. */
const METRICS_TYPE = "text/plain; version=0.0.4; charset=utf-8";

const QUERY_TIMEOUT = described(
  { ...NUMBER, minimum: 0, maximum: 600_000 },
  "Milliseconds. 0 means the agent's default, which depends on the size of the cluster.",
);
const EVENT = objectOf({ name: TEXT, payload: BASE64, coalesce: FLAG }, ["payload", "coalesce"]);
const QUERY = objectOf(
  { name: TEXT, payload: BASE64, nodes: listOf(TEXT), tags: mapOf(TEXT), timeoutMs: QUERY_TIMEOUT },
  ["payload", "nodes", "tags", "timeoutMs"],
);

const TAG = "A tag, written as 'key=value'. May be repeated.";
const PASSING = "Set to 'true' to list only the passing copies. 'total' still counts all copies.";

export const ROUTES: readonly Route[] = [
  {
    method: "GET",
    path: "/healthz",
    summary: "Reports whether the agent is running.",
    isPublic: true,
    isProbe: true,
    type: TEXT_TYPE,
    answer: () => textResponse("ok\n"),
  },
  {
    method: "GET",
    path: "/readyz",
    summary: "Reports whether the agent has joined its cluster and sees other members.",
    isPublic: true,
    isProbe: true,
    type: TEXT_TYPE,
    statuses: { 503: "The agent is not ready. The body has the reason." },
    async answer({ context }) {
      const reason = await context.source.readiness();
      return reason === "" ? textResponse("ok\n") : textResponse(`${reason}\n`, 503);
    },
  },
  {
    method: "GET",
    path: "/metrics",
    command: "report",
    summary: "Metrics in the Prometheus text format.",
    type: METRICS_TYPE,
    answer: async ({ context }) => textResponse(await context.metrics(), 200, METRICS_TYPE),
  },
  {
    method: "GET",
    path: "/v1/report",
    command: "report",
    summary: "What the agent knows about its cluster and about itself.",
    schema: REPORT,
    answer: async ({ context }) => jsonResponse(await context.source.report()),
  },
  {
    method: "GET",
    path: "/v1/members",
    command: "members",
    summary: "The members of the cluster. If parameters are given, only the members that match all of them.",
    parameters: {
      status: "The status: alive, leaving, left or failed.",
      tag: TAG,
      name: "The name of the member.",
    },
    schema: objectOf({ members: listOf(MEMBER) }),
    async answer({ context, query }) {
      const { members } = await context.source.report();
      return jsonResponse({ members: members.filter(memberFilter(query)) });
    },
  },
  {
    method: "GET",
    path: "/v1/members/{name}",
    command: "members",
    summary: "One member, with its history.",
    parameters: { name: "The name of the member." },
    statuses: { 404: "There is no such member." },
    schema: MEMBER,
    async answer({ context, path }) {
      const { members } = await context.source.report(path["name"]);
      const member = members.find(({ name }) => name === path["name"]);
      if (member === undefined) throw new HttpError(404, "There is no member with this name.");
      return jsonResponse(member);
    },
  },
  {
    method: "GET",
    path: "/v1/services",
    command: "services",
    summary: "The services of the cluster, with the state of each copy.",
    parameters: { passing: PASSING },
    schema: SERVICES,
    answer: async ({ context, query }) => jsonResponse(await selectedServices(context.source, "", query)),
  },
  {
    method: "GET",
    path: "/v1/services/{name}",
    command: "services",
    summary: "One service. Up to 32 members are asked why their copies are failing.",
    parameters: { name: "The name of the service.", passing: PASSING },
    statuses: { 404: "No member has this service." },
    schema: SERVICES,
    async answer({ context, path, query }) {
      const found = await selectedServices(context.source, path["name"]!, query);
      if (found.services.length === 0) throw new HttpError(404, "No member has a service with this name.");
      return jsonResponse(found);
    },
  },
  {
    method: "GET",
    path: "/v1/targets",
    command: "members",
    summary: "Alive and failed members as Prometheus targets (HTTP service discovery).",
    parameters: {
      port: "The port that Prometheus scrapes on each member. Required without 'service'.",
      service: "Lists each copy of this service, healthy or not, with its own port unless 'port' is given.",
      tag: TAG,
    },
    schema: TARGETS,
    answer: async ({ context, query }) =>
      jsonResponse(targetsOf((await context.source.report()).members, query)),
  },
  {
    method: "GET",
    path: "/v1/findings",
    command: "diagnose",
    summary:
      "Diagnoses problems in the cluster. Takes up to 10 s. A result that is less than 10 s old is reused.",
    parameters: { all: "'true' to check the links between all members." },
    schema: DIAGNOSIS,
    answer: async ({ context, query }) => jsonResponse(await context.diagnose(query.get("all") === "true")),
  },
  {
    method: "GET",
    path: "/v1/history",
    command: "history",
    summary:
      "What happened in the cluster, as several members saw it. A result that is less than 10 s old may be reused.",
    parameters: {
      since:
        "The start of the period: an age such as 90m, or a time such as 01:40 or yesterday in the agent's time zone. The default is 24h.",
      until: "The end of the period, in the same format. The default is 0s.",
      member: "Only what happened to this member.",
    },
    statuses: { 501: "The agent that `serf ui` is connected to keeps no history." },
    schema: CLUSTER_HISTORY,
    answer: async ({ context, query }) => jsonResponse(await context.history(query)),
  },
  {
    method: "GET",
    path: "/v1/coordinates",
    command: "get-coordinate",
    summary: "The network coordinates of the members, in seconds.",
    schema: objectOf({ coordinates: listOf(COORDINATE) }),
    answer: async ({ context }) => jsonResponse({ coordinates: await context.source.coordinates() }),
  },
  {
    method: "GET",
    path: "/v1/keys",
    command: "report",
    summary: "Fingerprints of the encryption keys, and how many members have each.",
    schema: KEYS,
    answer: async ({ context }) => jsonResponse(await context.keys()),
  },
  {
    method: "GET",
    path: "/v1/events",
    command: "stream",
    summary: "All events from now on, as Server-Sent Events: member-join, member-leave, member-failed, " +
      "member-update, member-reap, user and query. The data is a JSON object.",
    type: EVENTS_TYPE,
    async answer({ context, openStream }) {
      const stream = openStream(() => {});
      await context.follow(stream);
      return stream.response;
    },
  },
  {
    method: "POST",
    path: "/v1/events",
    command: "event",
    summary: "Sends a user event to all members.",
    body: EVENT,
    statuses: { 204: "The event was sent." },
    async answer({ context, fields }) {
      const { name, payload, coalesce = true } = fields as Of<typeof EVENT>;
      await orRefuse(context.source.sendEvent({ name, payload: decodePayload(payload), coalesce }));
      return new Response(null, { status: 204 });
    },
  },
  {
    method: "POST",
    path: "/v1/queries",
    command: "query",
    summary:
      "Sends a query, and answers with Server-Sent Events: ack and response with the fields 'from' and " +
      "'payload' (base64), and finally done, whose 'lost' field lists the members whose responses were lost.",
    body: QUERY,
    type: EVENTS_TYPE,
    async answer({ context, fields, openStream }) {
      const { name, payload, nodes = [], tags = {}, timeoutMs = 0 } = fields as Of<typeof QUERY>;
      const expressions = new Map(Object.entries(tags));
      const query = { name, payload: decodePayload(payload), nodes, tags: expressions, timeoutMs };
      const { promise: sent, resolve: onSent } = Promise.withResolvers<() => void>();
      const stream = openStream(() => void sent.then((cancel) => cancel()));
      const sending = context.source.sendQuery(query, ({ type, from, payload, lost }) => {
        const end = lost === undefined ? {} : { lost: Object.fromEntries(lost) };
        stream.send(encodeEvent(type, type === "done" ? end : { from, payload: encodeBase64(payload) }));
        if (type === "done") stream.close();
      });
      onSent(
        await orRefuse(sending).catch((error) => {
          stream.close();
          throw error;
        }),
      );
      return stream.response;
    },
  },
  ...DEPLOY_ROUTES,
  {
    method: "GET",
    path: "/v1/openapi.json",
    command: "report",
    summary: "This document.",
    schema: { type: "object" },
    answer: () => jsonResponse(openApiDocument(ROUTES)),
  },
  {
    method: "GET",
    path: "/ui/",
    summary: "The dashboard.",
    isPublic: true,
    type: "text/html; charset=utf-8",
    answer: async ({ context }) => pageResponse(await context.page()),
  },
];

async function selectedServices(
  source: ClusterSource,
  name: string,
  query: URLSearchParams,
): Promise<Services> {
  const onlyPassing = switchIn(query, "passing");
  const found = await source.services(name);
  if (!onlyPassing) return found;
  const services = found.services.map((service) => ({
    ...service,
    copies: service.copies.filter(({ state }) => state === "passing"),
  }));
  return { ...found, services };
}

function memberFilter(query: URLSearchParams): (member: MemberReport) => boolean {
  const status = query.get("status");
  const name = query.get("name");
  const hasTags = tagFilter(query);
  return (member) =>
    (status === null || member.status === status) && (name === null || member.name === name) &&
    hasTags(member.tags);
}

/**
 * Builds the dashboard response. The `Content-Security-Policy` header lets the page run only its own scripts, and
 * connect only to this server.
 */
function pageResponse(page: Uint8Array<ArrayBuffer>): Response {
  const policy =
    "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; img-src data:; " +
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
  return new Response(page, {
    headers: {
      "content-type": "text/html; charset=utf-8",
      "content-length": String(page.length),
      "content-security-policy": policy,
    },
  });
}
