import { listOf, NUMBER, objectOf, TEXT } from "../../../lib/base/schema.ts";
import { decodeResult } from "../../../lib/rpc/json_result.ts";
import { deepEqual, throws } from "../../support/assert.ts";

const PLAN = objectOf({ targets: listOf(TEXT), batch: NUMBER, note: TEXT }, ["note"]);
const decoded = (value: unknown) => decodeResult("rollout", PLAN, JSON.stringify(value));

Deno.test("decodeResult() uses defaults for missing or mistyped fields, and drops unknown ones", () => {
  deepEqual(decoded({ batch: 2 }), { targets: [], batch: 2 });
  deepEqual(decoded({ targets: null, batch: "2", later: 1 }), { targets: [], batch: 0 });
});

Deno.test("decodeResult() truncates neither long lists nor long texts", () => {
  const plan = { targets: Array(5_000).fill("web"), batch: 1, note: "x".repeat(100_000) };
  deepEqual(decoded(plan), plan);
});

Deno.test("decodeResult() rejects a reply that is not a JSON object", () => {
  for (const text of ["", "{", "null", "[]", "true"]) {
    throws(() => decodeResult("rollout", PLAN, text), {
      message: "the agent's reply to 'rollout' is malformed",
    });
  }
});
