import { deepEqual, equal } from "../../support/assert.ts";
import { type AccessToken, AccessTokens } from "../../../lib/access/access_tokens.ts";

const ALICE: AccessToken = { name: "alice", role: "admin", token: "a-secret" };
const GRAFANA: AccessToken = { name: "grafana", role: "read", token: "g-secret" };

Deno.test("AccessTokens.find() returns the token that a client sent", () => {
  const tokens = new AccessTokens([ALICE, GRAFANA]);
  equal(tokens.find("a-secret"), ALICE);
  equal(tokens.find("g-secret"), GRAFANA);
  for (const wrong of ["", "alice", "a-secre", "a-secretg-secret"]) {
    equal(tokens.find(wrong), undefined, wrong);
  }
  equal(tokens.initial, undefined);
});

Deno.test("AccessTokens: without a configured token, every client has the admin role", () => {
  const tokens = new AccessTokens([]);
  equal(tokens.initial?.role, "admin");
  equal(tokens.find(""), tokens.initial);
  equal(tokens.find("x"), undefined, "a client that sends a token expects that the agent checks it");
});

Deno.test("AccessTokens.replace() withdraws tokens that changed or are gone", () => {
  const tokens = new AccessTokens([ALICE, GRAFANA]);
  const { initial } = new AccessTokens([]);
  let calls = 0;
  tokens.onReplaced(() => calls++);
  const stays = () => [ALICE, GRAFANA, initial!].map((token) => tokens.isValid(token));
  deepEqual(stays(), [true, true, false]);
  tokens.replace(new AccessTokens([{ ...ALICE, token: "new" }, { ...GRAFANA, role: "write" }]));
  deepEqual(stays(), [false, false, false]);
  tokens.replace(new AccessTokens([GRAFANA]));
  deepEqual(stays(), [false, true, false]);
  tokens.replace(new AccessTokens([]));
  deepEqual(stays(), [false, false, true]);
  equal(calls, 3);
});

Deno.test("AccessTokens: an agent is open only if it has neither configured nor issued tokens", () => {
  const issuing = AccessTokens.of("");
  issuing.issue([ALICE]);
  const agents = [AccessTokens.of(""), AccessTokens.of("secret"), issuing];
  deepEqual(agents.map(({ isOpen }) => isOpen), [true, false, false]);
});

Deno.test("AccessTokens.hasSameTokens() notices a token that was added, removed or changed, but not a new order", () => {
  const isSame = (...tokens: AccessToken[]) =>
    new AccessTokens([ALICE, GRAFANA]).hasSameTokens(new AccessTokens(tokens));
  equal(isSame(GRAFANA, ALICE), true);
  equal(isSame(ALICE), false);
  equal(isSame(ALICE, GRAFANA, { name: "bob", role: "write", token: "b-secret" }), false);
  for (const change of [{ name: "kibana" }, { role: "write" }, { token: "new" }] as const) {
    equal(isSame(ALICE, { ...GRAFANA, ...change }), false, JSON.stringify(change));
  }
});
