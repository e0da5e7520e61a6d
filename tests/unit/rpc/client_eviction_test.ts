import { equal } from "../../support/assert.ts";
import { chooseEvicted, type EvictableClient } from "../../../lib/rpc/client_eviction.ts";

let requests = 0;
const client = (isUnauthenticated: boolean, isBusy: boolean): EvictableClient => ({
  isUnauthenticated,
  isBusy,
  lastRequest: ++requests,
});

Deno.test("chooseEvicted() prefers unauthenticated clients, but keeps some of them", () => {
  const oldest = client(true, false);
  const unauthenticated = [oldest, client(true, false), client(true, false)];
  const authenticated = client(false, false);
  equal(chooseEvicted([authenticated, ...unauthenticated], 2), oldest);
  equal(chooseEvicted([authenticated, ...unauthenticated], 3), authenticated);
  equal(chooseEvicted(unauthenticated, 3), oldest);
  equal(chooseEvicted([], 3), undefined);
});

Deno.test("chooseEvicted() prefers idle clients, then the one with the oldest request", () => {
  const busy = client(false, true);
  const idle = client(false, false);
  const newer = client(false, false);
  equal(chooseEvicted([newer, busy, idle], 1), idle);
  equal(chooseEvicted([client(false, true), busy], 1), busy);
});
