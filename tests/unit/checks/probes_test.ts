/** What an HTTP check makes of the bytes of a server. tests/e2e/checks_test.ts has real servers. */
import { deepEqual, equal } from "../../support/assert.ts";
import { BodyDiscarder } from "../../../lib/checks/body_discarder.ts";
import { parseChecks } from "../../../lib/checks/check_spec.ts";
import { probe } from "../../../lib/checks/probes.ts";
import type { StreamConnection } from "../../../lib/platform/platform.ts";
import { nextTurn } from "../../lab/waiting.ts";
import { FakePlatform, inTime, pass } from "../../support/fakes/platform.ts";

/** @param pieces what each read returns. Afterwards, the server keeps the connection open and silent. */
async function ask(pieces: Iterable<string | null>, http = "http://127.0.0.1/") {
  const platform = new FakePlatform();
  const next = pieces[Symbol.iterator]();
  const sent: unknown[] = [];
  let isClosed = false;
  const connection = {
    read() {
      const { done, value } = next.next();
      return done
        ? new Promise(() => {})
        : Promise.resolve(value === null ? null : new TextEncoder().encode(value));
    },
    write: (bytes: Uint8Array) => sent.push(new TextDecoder().decode(bytes)),
    close: () => void (isClosed = true),
  } as StreamConnection;
  platform.dialStream = (...dial: unknown[]) => (sent.push(...dial.slice(0, 2)), Promise.resolve(connection));
  const [spec] = parseChecks([{ tags: { web: "" }, http }], platform.files);
  const bodies = new BodyDiscarder(platform.clock, spec.intervalMs);
  const failure = await inTime(platform, probe(spec!, platform, new AbortController().signal, bodies));
  await nextTurn();
  await pass(platform, 1_000);
  equal(isClosed, true);
  return { failure, sent };
}

function* endless(first: string, again: string): Generator<string> {
  yield first;
  for (;;) yield again.repeat(1_000);
}

Deno.test("An HTTP check needs only the final status, and reads a bounded number of bytes", async () => {
  const hints = "HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 100 Continue\r\n\r\n";
  const cases: readonly (readonly [Iterable<string | null>, string])[] = [
    ["HTTP/1.0 200 OK\r\n", ""],
    [["HTTP/1.1 299\n", null], ""],
    [`${hints}HTTP/1.1 204 \r\n`, ""],
    [[`${hints}HTTP/1.1 503 Down\r\n`], "HTTP status 503"],
    [["HTTP/1.1 101 Switching\r\n\r\n"], "HTTP status 101"],
    [endless("HTTP/1.1 200 OK\r\n\r\n", "body"), ""],
    [endless("", hints), "the answer is not HTTP/1"],
    [endless("HTTP/1.1 100 ", "a\n"), "the answer is not HTTP/1"],
    [["HTTP/1.1 2000 OK\r\n"], "the answer is not HTTP/1"],
    [["SSH-2.0-OpenSSH\r\n"], "the answer is not HTTP/1"],
    [["HTTP/1.1 20", null], "the connection was closed without an answer"],
  ];
  for (const [i, [pieces, failure]] of cases.entries()) {
    equal((await ask(pieces)).failure, failure, `case ${i}`);
  }
});

Deno.test("An HTTP check sends the path and the host of its URL", async () => {
  deepEqual((await ask(["HTTP/1.1 200 OK\r\n"], "http://[::1]:81/a b?c=\r\nd#e")).sent, [
    "::1",
    81,
    "GET /a%20b?c=d HTTP/1.1\r\nHost: [::1]:81\r\nUser-Agent: serf-check\r\nAccept: */*\r\nConnection: close\r\n\r\n",
  ]);
});
