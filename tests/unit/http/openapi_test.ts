/** Tests the OpenAPI document, and that the answers match it. */
import { Validator } from "@seriousme/openapi-schema-validator";
import { faultOf } from "../../../lib/base/schema.ts";
import { ROUTES } from "../../../lib/http/routes.ts";
import { deepEqual, equal } from "../../support/assert.ts";
import { withServer } from "../../support/http_client.ts";

Deno.test("the OpenAPI document is valid, and has every route", async () => {
  await withServer({}, async ({ url }) => {
    const document = await (await fetch(`${url}/v1/openapi.json`)).json();
    const validator = new Validator();
    deepEqual(await validator.validate(document), { valid: true });
    equal(validator.version, "3.1");
    const operations = Object.entries(document.paths as Record<string, object>).flatMap(([path, methods]) =>
      Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`)
    );
    deepEqual(operations.sort(), ROUTES.map(({ method, path }) => `${method} ${path}`).sort());
    const ids = JSON.stringify(document).match(/"operationId":"\w+"/g)!;
    equal(new Set(ids).size, ROUTES.length);
  });
});

Deno.test("every JSON answer matches its schema in the OpenAPI document", async () => {
  await withServer({}, async ({ url }) => {
    const routes = ROUTES.filter(({ method, schema }) =>
      method === "GET" && (schema?.properties ?? schema?.items) !== undefined
    );
    equal(routes.length, 14);
    for (const { path, schema } of routes) {
      const query = path === "/v1/targets" ? "port=1" : path === "/v1/failed-hosts" ? "leader=a&id=1" : "";
      const name = path.includes("services") ? "role" : "a";
      const answer = await (await fetch(`${url}${path.replace("{name}", name)}?${query}`)).json();
      equal(faultOf(schema!, answer, path), undefined);
    }
  });
});
