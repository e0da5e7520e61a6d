/** What happens to the connection of an HTTP check after the status. In virtual time. */
import { CheckRunner } from "../../../lib/checks/check_runner.ts";
import { SearchTurns } from "../../../lib/checks/search_turns.ts";
import { parseChecks } from "../../../lib/checks/check_spec.ts";
import { sleep } from "../../../lib/support/timing.ts";
import { nextTurn } from "../../lab/waiting.ts";
import { deepEqual, equal, ok } from "../../support/assert.ts";
import { FakePlatform, pass } from "../../support/fakes/platform.ts";

const HEAD = "HTTP/1.1 200 OK\r\n\r\n";
const CHUNKED = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
const FOREVER_MS = 1e9;

/** @param pieces what the server sends before it closes the connection. A number is a pause in milliseconds. */
async function start(pieces: readonly (string | number)[], interval = "1m") {
  const platform = new FakePlatform();
  const seen = { results: [], open: 0, mostOpen: 0, bytes: 0, complete: 0 };
  platform.dialStream = () => {
    const rest = [...pieces];
    seen.mostOpen = Math.max(seen.mostOpen, ++seen.open);
    const read = async () => {
      if (typeof rest[0] === "number") await sleep(platform.clock, rest.shift());
      seen.bytes += rest[0]?.length ?? 0;
      return rest.length === 0 ? null : new TextEncoder().encode(rest.shift());
    };
    const close = () => {
      seen.open--;
      if (rest.length === 0) seen.complete++;
    };
    return Promise.resolve({ read, close, write() {} });
  };
  const [spec] = parseChecks([{ tags: { web: "" }, http: "http://127.0.0.1/", interval }], platform.files);
  const runner = new CheckRunner(
    spec,
    platform,
    new SearchTurns(platform.clock),
    (failure) => seen.results.push(failure),
  );
  // No time passes here, so the result cannot wait for the body.
  await runner.runNow();
  await nextTurn();
  return { seen, runner, wait: (ms: number) => pass(platform, ms) };
}

const repeated = (count: number, ...pieces) => Array(count).fill(pieces).flat();

Deno.test("An HTTP check reads a large or slow page to its end, even after a bad status", async () => {
  const cases = [
    [[HEAD, ...repeated(20, "x".repeat(10_000))], ""],
    [[CHUNKED, "1\r\n0\r\n", 400, "0\r\n\r\n"], ""],
    [[HEAD, 400, "slow"], ""],
    [["HTTP/1.1 503 Down\r\n\r\n", ...repeated(4, 100, "slow")], "HTTP status 503"],
  ];
  for (const [pieces, result] of cases) {
    const { seen, wait } = await start(pieces, "1s");
    await wait(900);
    deepEqual([seen.results, seen.open, seen.complete], [[result], 0, 1]);
  }
});

Deno.test("An HTTP check limits the size and duration of a body, and the wait for a silent server", async () => {
  const cases = [
    [[HEAD, ...repeated(100, "x".repeat(65_536))], 50],
    [[HEAD, ...repeated(100, 500, "x")], 5_100],
    [[HEAD, FOREVER_MS], 800],
    [["HTTP/1.1 204 No Content\r\n\r\n", FOREVER_MS], 200],
    [[`${CHUNKED}0\r\n\r\n`, FOREVER_MS], 200],
    [[CHUNKED, "2\r\nok\r\n0\r", "\n\r\n", FOREVER_MS], 200],
    [["HTTP/1.1 200 OK\r\n", "Content-Length: 2\r\n\r\n", "\u00e9", FOREVER_MS], 200],
  ];
  for (const [pieces, limitMs] of cases) {
    const { seen, wait } = await start(pieces);
    await wait(limitMs);
    deepEqual([seen.results, seen.open], [[""], 0]);
    ok(seen.bytes < 4.1 * 2 ** 20);
  }
});

Deno.test("An HTTP check of an endless page has one connection at a time, and none once it is stopped", async () => {
  const { seen, runner, wait } = await start([HEAD, ...repeated(100, 100, "x")], "1s");
  await wait(2_500);
  deepEqual([seen.results, seen.open, seen.mostOpen], [["", "", ""], 1, 1]);
  runner.stop();
  equal(seen.open, 0);
});
