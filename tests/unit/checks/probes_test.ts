/** What an HTTP check makes of the bytes of a server. tests/e2e/checks_test.ts has real servers. */
import { deepEqual, equal } from "../../support/assert.ts";
import { BodyDiscarder } from "../../../lib/checks/body_discarder.ts";
import { parseChecks } from "../../../lib/checks/check_spec.ts";
import { probe } from "../../../lib/checks/probes.ts";
import type { StreamConnection } from "../../../lib/platform/platform.ts";
import { nextTurn } from "../../lab/waiting.ts";
import { FakePlatform, inTime, pass } from "../../support/fakes/platform.ts";
import { findClosedCopies } from "../../../lib/checks/closed_copies.ts";
import { Address } from "../../../lib/base/address.ts";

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

/** Runs a check against a server that answers with `status`. */
async function probeWith(check: object, status = 200, version = "deno 2.9.9") {
  const platform = new FakePlatform();
  platform.runtime.version = version;
  const seen = {};
  const streamFor = (key) => {
    const pieces = [new TextEncoder().encode(`HTTP/1.1 ${status} X\r\n\r\n`)];
    return Promise.resolve({
      read: () => Promise.resolve(pieces.shift() ?? null),
      write: (bytes) => seen[key] = new TextDecoder().decode(bytes),
      close: () => seen.isClosed = true,
    });
  };
  platform.dialStream = (host, port) => (seen.address = [host, port], streamFor("plain"));
  platform.startTls = (_, tls) => (seen.tls = tls, streamFor("encrypted"));
  const [spec] = parseChecks([{ tags: { web: "" }, ...check }], { readText: () => PEM });
  seen.failure = await probe(
    spec,
    platform,
    new AbortController().signal,
    new BodyDiscarder(platform.clock, 1_000),
  );
  return seen;
}

const PEM = "-----BEGIN CERTIFICATE-----";

Deno.test("An HTTPS check sends its request over TLS, and verifies the certificate as configured", async () => {
  const cases = [
    [{}, {}],
    [{ tls_skip_verify: true }, { skipsVerify: true }],
    [{ tls_server_name: "shop.test", tls_ca_file: "/ca.pem" }, { host: "shop.test", authorities: PEM }],
  ];
  for (const [options, expected] of cases) {
    const { address, tls, plain, failure } = await probeWith({ http: "https://[::1]/", ...options });
    deepEqual([address, plain, failure], [["::1", 443], undefined, ""]);
    deepEqual(tls, { host: "::1", skipsVerify: false, authorities: "", ...expected });
  }
});

Deno.test("A check with tls_ca_file fails before it connects if the runtime accepts forged certificates", async () => {
  const check = { http: "https://[::1]/", tls_ca_file: "/ca.pem" };
  for (const version of ["deno 2.9.0", "deno 2.9.7"]) {
    const { address, failure } = await probeWith(check, 200, version);
    deepEqual([address, failure.includes(`cannot be used on ${version},`)], [undefined, true]);
    equal((await probeWith({ http: check.http }, 200, version)).failure, "");
    equal((await probeWith({ ...check, tls_skip_verify: true }, 200, version)).failure, "");
  }
  for (const version of ["deno 2.4.2", "deno 2.9.8", "deno 2.9.10"]) {
    equal((await probeWith(check, 200, version)).failure, "");
  }
});

Deno.test("An HTTP check sends the URL's credentials, and lets configured headers replace the default ones", async () => {
  const headers = { host: "shop.test", "Connection-Id": "7" };
  const { plain } = await probeWith({ http: "http://anna:p%40ss@127.0.0.1/", headers });
  deepEqual(plain.match(/^(host|auth|connection).*/gim), [
    "host: shop.test",
    "Connection: close",
    `Authorization: Basic ${btoa("anna:p@ss")}`,
    "Connection-Id: 7",
  ]);
});

Deno.test("An HTTP check blames a missing Host header only if it imitates a proxy and is redirected or rejected", async () => {
  const proxy = { "X-Forwarded-Proto": "https" };
  const cases = [[proxy, 300, true], [proxy, 403, true], [proxy, 404, false], [{}, 403, false], [
    { ...proxy, Host: "a" },
    403,
    false,
  ]];
  for (const [headers, status, isBlamed] of cases) {
    const { failure } = await probeWith({ http: "http://127.0.0.1/", headers }, status);
    deepEqual([failure.includes(status), failure.includes("-host")], [true, isBlamed], failure);
  }
});

Deno.test("A TCP check connects, and closes the connection without sending anything", async () => {
  deepEqual(await probeWith({ tcp: ":5432" }), { address: ["127.0.0.1", 5432], isClosed: true, failure: "" });
});

Deno.test("A passing service counts as closed to clients only if this host's advertised address refuses it", async () => {
  const find = (
    {
      open = ["127.0.0.1"],
      own = "10.1.0.1",
      state = "passing",
      check = { tcp: ":80" },
      error = "connect: connection refused",
    },
  ) => {
    const specs = parseChecks([{ tags: { web: "80" }, ...check }], {});
    return findClosedCopies(
      { specs, copies: [{ service: "web", value: "80", state }] },
      Address.fromHost("10.1.0.1", 7946),
      {
        interfaces: () => [{ host: "127.0.0.1" }, { host: own }],
        dialStream: (host) =>
          open.includes(host) ? Promise.resolve({ close() {} }) : Promise.reject(new Error(error)),
      },
    );
  };
  for (const tcp of ["127.0.0.1:80", "localhost:80"]) {
    deepEqual(await find({ check: { tcp }, open: ["127.0.0.1", "localhost"] }), [{
      service: "web",
      address: "10.1.0.1:80",
    }]);
  }
  const inconclusive = [
    { open: ["127.0.0.1", "10.1.0.1"] },
    { open: [] },
    { own: "10.1.0.10" },
    { state: "drained" },
    { error: "i/o timeout" },
    { check: { tcp: ":8080" } },
    { check: { command: "true" } },
    { check: { tcp: ":80", tags: { web2: "80" } } },
  ];
  for (const change of inconclusive) deepEqual(await find(change), [], JSON.stringify(change));
});
