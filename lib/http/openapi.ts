/**
 * Generates the OpenAPI document for the HTTP API from the route definitions. See https://spec.openapis.org/oas/v3.1.0
 */
import { objectOf, TEXT } from "../base/schema.ts";
import { RELEASE } from "../version.ts";
import { JSON_TYPE, type Route } from "./route.ts";

const ERROR = objectOf({ error: TEXT });

/** The status codes that the document lists for every route, although not every route can return all of them. */
const COMMON_STATUSES: Readonly<Record<string, string>> = {
  400: "The request is not valid.",
  401: "The token is missing or wrong.",
  403: "The Host or Origin header is not accepted, or the token's role does not allow the request.",
  500: "The agent cannot answer.",
};

/** Creates the OpenAPI document of the HTTP API. @returns an object that can be encoded as JSON. */
export function openApiDocument(routes: readonly Route[]): unknown {
  const paths: Record<string, Record<string, unknown>> = {};
  for (const route of routes) {
    paths[route.path] = { ...paths[route.path], [route.method.toLowerCase()]: operation(route) };
  }
  return {
    openapi: "3.1.0",
    info: {
      title: "serf",
      version: RELEASE,
      description: "The HTTP API of an agent.",
      license: { name: "MPL-2.0", identifier: "MPL-2.0" },
    },
    servers: [{ url: "/" }],
    security: [{ token: [] }],
    paths,
    components: {
      securitySchemes: {
        token: { type: "http", scheme: "bearer", description: "One of the agent's tokens." },
      },
    },
  };
}

function operation(route: Route): unknown {
  const { summary, path, parameters = {}, body, isPublic } = route;
  return {
    operationId: operationId(route),
    summary,
    ...(isPublic && { security: [] }),
    parameters: Object.entries(parameters).map(([name, description]) => {
      const isInPath = path.includes(`{${name}}`);
      return {
        name,
        in: isInPath ? "path" : "query",
        required: isInPath,
        description,
        schema: TEXT,
      };
    }),
    ...(body && { requestBody: { required: true, content: { [JSON_TYPE]: { schema: body } } } }),
    responses: responses(route),
  };
}

/** Returns a name for a route: `GET /v1/members/{name}` becomes `getMembersName`. */
function operationId({ method, path }: Route): string {
  const words = path.replace("/v1/", "").match(/[a-z]+/gi)!;
  return method.toLowerCase() + words.map((word) => word[0]!.toUpperCase() + word.slice(1)).join("");
}

function responses({ statuses = {}, type = JSON_TYPE, schema }: Route): Record<string, unknown> {
  const all: Record<string, unknown> = {};
  if (!(204 in statuses)) {
    all["200"] = { description: "Success.", content: { [type]: schema === undefined ? {} : { schema } } };
  }
  for (const [status, description] of Object.entries({ ...COMMON_STATUSES, ...statuses })) {
    const hasBody = status !== "204";
    all[status] = { description, ...(hasBody && { content: { [JSON_TYPE]: { schema: ERROR } } }) };
  }
  return all;
}
