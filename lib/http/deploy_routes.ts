/** HTTP API routes for deployments and retained values. */
import { ROLLBACK_PREVIEW } from "../report/deployments.ts";
import { listOf, objectOf, type Of, TEXT } from "../base/schema.ts";
import { DEPLOYED } from "../deploy/model/inventory.ts";
import { HOST_RESULT, type HostResult } from "../deploy/model/progress.ts";
import { RETAINED } from "../retained/listing.ts";
import type { ClusterSource } from "./cluster_source.ts";
import { HttpError } from "./http_error.ts";
import { single } from "./parameters.ts";
import { BASE64, decodePayload, orRefuse } from "./payloads.ts";
import { jsonResponse, type Route } from "./route.ts";

const VALUE = objectOf({ name: TEXT, payload: BASE64 }, ["payload"]);
/** As many as a rollout lists in /v1/deployed. */
const FAILURES_MAX = 24;
/** A leader sends up to 24 results at a time. */
const PAGES_MAX = 256;

export const DEPLOY_ROUTES: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/deployed",
    command: "deployed",
    summary:
      "Lists rollouts, and the version and the names of the secrets on each host. The agent queries all members.",
    parameters: {
      name: "Only the event with this name.",
      history: "Set to `true` to include earlier runs. Requires `name`.",
    },
    statuses: { 501: "The agent that `serf ui` is connected to is HashiCorp's." },
    schema: DEPLOYED,
    answer: async ({ context, query }) =>
      jsonResponse(await context.source.deployed(query.get("name") ?? "", query.get("history") === "true")),
  },
  {
    method: "GET",
    path: "/v1/failed-hosts",
    command: "rollout-watch",
    summary: `The first ${FAILURES_MAX} hosts that failed in a rollout, with their output.`,
    parameters: {
      leader: "The rollout's 'from' in /v1/deployed.",
      id: "The rollout's 'id' in /v1/deployed.",
    },
    schema: objectOf({ results: listOf(HOST_RESULT) }),
    async answer({ context, query }) {
      const [leader, id] = [single(query, "leader"), single(query, "id") ?? ""];
      if (!leader || !/^\d{1,16}$/.test(id)) {
        throw new HttpError(400, "Set the 'leader' and 'id' parameters to a rollout's 'from' and 'id'.");
      }
      return jsonResponse({ results: await failedHosts(context.source, leader, Number(id)) });
    },
  },
  {
    method: "GET",
    path: "/v1/rollback-preview/{name}",
    command: "deployed",
    summary: "Whether `serf rollback NAME` would work. Changes nothing. The agent queries all members.",
    parameters: { name: "The name of the event." },
    schema: ROLLBACK_PREVIEW,
    answer: async ({ context, path }) => jsonResponse(await context.previewRollback(path["name"]!)),
  },
  {
    method: "GET",
    path: "/v1/retained",
    command: "retained",
    summary: "The retained values of the cluster.",
    statuses: { 501: "The agent that `serf ui` is connected to is HashiCorp's." },
    schema: RETAINED,
    answer: async ({ context }) => jsonResponse({ values: await context.source.retained.list() }),
  },
  {
    method: "POST",
    path: "/v1/retained",
    command: "retain",
    summary: "Sends a user event to all members, and retains it.",
    body: VALUE,
    statuses: { 204: "The event was sent and is retained." },
    async answer({ context, fields }) {
      const { name, payload } = fields as Of<typeof VALUE>;
      await orRefuse(context.source.retained.send(name, decodePayload(payload)));
      return new Response(null, { status: 204 });
    },
  },
  {
    method: "DELETE",
    path: "/v1/retained/{name}",
    command: "retained-delete",
    summary: "Deletes a retained value from the whole cluster.",
    parameters: { name: "The name of the event." },
    statuses: { 204: "The value was deleted.", 404: "There is no such value." },
    async answer({ context, path }) {
      if (await orRefuse(context.source.retained.delete(path["name"]!))) {
        return new Response(null, { status: 204 });
      }
      throw new HttpError(404, "No retained value has this name.");
    },
  },
];

async function failedHosts(source: ClusterSource, leader: string, id: number): Promise<HostResult[]> {
  const failed: HostResult[] = [];
  for (let [page, known] = [0, 0]; page < PAGES_MAX && failed.length < FAILURES_MAX; page++) {
    const { results, end } = await source.rollout(leader, id, known);
    failed.push(...results.filter(({ status }) => status !== "ok"));
    known += results.length;
    if (results.length === 0 || end !== undefined) break;
  }
  return failed.slice(0, FAILURES_MAX);
}
