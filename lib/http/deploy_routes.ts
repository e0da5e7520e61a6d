/** HTTP API routes for deployments and retained values. */
import { objectOf, type Of, TEXT } from "../base/schema.ts";
import { DEPLOYED } from "../deploy/model/inventory.ts";
import { RETAINED } from "../retained/listing.ts";
import { HttpError } from "./http_error.ts";
import { BASE64, decodePayload, orRefuse } from "./payloads.ts";
import { jsonResponse, type Route } from "./route.ts";

const VALUE = objectOf({ name: TEXT, payload: BASE64 }, ["payload"]);

export const DEPLOY_ROUTES: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/deployed",
    command: "deployed",
    summary: "Lists rollouts and the version on each host. The agent queries all members.",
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
