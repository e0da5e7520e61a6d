/** Tests which requests the HTTP server accepts: by host, origin, token and role. */
import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";
import { AccessTokens } from "../../../lib/access/access_tokens.ts";
import { AuditLog } from "../../../lib/access/audit_log.ts";
import type { Role } from "../../../lib/access/roles.ts";
import { checkAccess } from "../../../lib/http/access.ts";
import { ROUTES } from "../../../lib/http/routes.ts";
import { RecordingLogger } from "../../support/recording_logger.ts";
import { FakeClock } from "../../support/fakes/rpc_backend.ts";
import { HOST, send, withServer } from "../../support/http_client.ts";
import { RPC_COMMANDS } from "../../../lib/rpc/commands.ts";

const TOKEN = { Authorization: "Bearer secret" };
const JSON_TYPE = { "Content-Type": "application/json" };

Deno.test("HTTP access: health checks accept any Host, such as the name of a Service in Kubernetes", async () => {
  await withServer({}, async ({ port }) => {
    const statusOf = async (request: string) =>
      (await send(port, request, { Host: "serf.default.svc:7380" })).status;
    for (const request of ["GET /healthz", "GET /readyz", "HEAD /readyz"]) {
      equal(await statusOf(request), 200, request);
    }
    for (const request of ["GET /metrics", "GET /ui/", "GET /v1/members"]) {
      equal(await statusOf(request), 403, request);
    }
  });
});

Deno.test("HTTP access: the Host must be an IP address, localhost or a name of the server", async () => {
  await withServer({ names: ["serf.example.com"] }, async ({ port }) => {
    const statusOf = async (host: string) => (await send(port, "GET /v1/report", { Host: host })).status;
    const own = [
      "127.0.0.1",
      "10.0.0.5:7380",
      "[::1]:7380",
      "localhost:7380",
      "serf.example.com",
      "Serf.Example.com:80",
      // Health checks of load balancers send no Host. Browsers always send it.
      "",
    ];
    for (const host of own) equal(await statusOf(host), 200, host);
    const foreign = [
      "evil.example.com",
      "evil.example.com:7380",
      "127.0.0.1.evil.example.com",
      "a b",
      "localhost.evil",
    ];
    for (const host of foreign) equal(await statusOf(host), 403, host);
  });
});

Deno.test("HTTP access: requests from pages of other sites are refused, with and without a token", async () => {
  await withServer({ access: AccessTokens.of("secret") }, async ({ port }) => {
    const statusOf = async (Origin: string) =>
      (await send(port, "GET /v1/report", { Origin, ...TOKEN })).status;
    equal(await statusOf(`http://${HOST}:${port}`), 200);
    for (const origin of ["http://evil.example.com", "null", `http://${HOST}:1`, `http://${HOST}`]) {
      equal(await statusOf(origin), 403, origin);
    }
  });
});

Deno.test("HTTP access: an image or a link of another site reaches only the public routes", async () => {
  await withServer({}, async ({ port }) => {
    const statusesOf = (path: string) =>
      Promise.all(["same-origin", "none", "same-site", "cross-site"].map(async (site) => {
        return (await send(port, `GET ${path}`, { "Sec-Fetch-Site": site })).status;
      }));
    deepEqual(await statusesOf("/v1/report"), [200, 200, 403, 403]);
    deepEqual(await statusesOf("/healthz"), [200, 200, 200, 200]);
  });
});

Deno.test("HTTP access: no answer allows other sites to read it", async () => {
  await withServer({}, async ({ port }) => {
    const preflight = { Origin: "http://evil.example.com", "Access-Control-Request-Method": "POST" };
    for (const request of ["GET /v1/report", "OPTIONS /v1/events"]) {
      const { status, headers } = await send(port, request, preflight);
      ok(status >= 400, `${request}: ${status}`);
      deepEqual([...headers.keys()].filter((name) => name.startsWith("access-control")), []);
    }
  });
});

Deno.test("HTTP access: with a token, only health, readiness and the page are public", async () => {
  await withServer({ access: AccessTokens.of("secret") }, async ({ port }) => {
    const paths = [
      "/healthz",
      "/readyz",
      "/ui/",
      "/metrics",
      "/v1/report",
      "/v1/members",
      "/v1/events",
      "/v1/openapi.json",
    ];
    const statuses = await Promise.all(paths.map(async (path) => (await send(port, `GET ${path}`)).status));
    deepEqual(statuses, [200, 200, 200, 401, 401, 401, 401, 401]);
    for (const Authorization of ["Bearer secre", "Bearer secrets", "Bearer ", "Basic secret", "secret"]) {
      equal((await send(port, "GET /v1/report", { Authorization })).status, 401, Authorization);
    }
    equal((await send(port, "GET /v1/report?token=secret")).status, 401);
    equal((await send(port, "GET /v1/report", TOKEN)).status, 200);
    equal((await send(port, "GET /v1/report", { ...TOKEN, Host: "behind-a-proxy.example.com" })).status, 200);
  });
});

Deno.test("HTTP access: a request that a page can send without a preflight changes nothing", async () => {
  await withServer({}, async ({ port }, source) => {
    const body = JSON.stringify({ name: "deploy" });
    for (const type of ["text/plain", "application/x-www-form-urlencoded", "multipart/form-data"]) {
      equal((await send(port, "POST /v1/events", { "Content-Type": type }, body)).status, 415, type);
    }
    await send(port, "GET /v1/members", JSON_TYPE, body);
    equal((await send(port, "HEAD /v1/queries", JSON_TYPE, body)).status, 405);
    deepEqual(source.sentEvents, []);
    equal((await send(port, "POST /v1/events", JSON_TYPE, body)).status, 204);
    equal(source.sentEvents.length, 1);
  });
});

Deno.test("HTTP access: every route has a role, and routes that send something need more than 'read'", () => {
  const routes = (role: Role) =>
    ROUTES.filter(({ isPublic, command }) => isPublic !== true && RPC_COMMANDS[command!].role === role);
  deepEqual(routes("write").map(({ method, path }) => `${method} ${path}`), [
    "POST /v1/events",
    "POST /v1/queries",
    "POST /v1/retained",
    "DELETE /v1/retained/{name}",
  ]);
  deepEqual(routes("admin"), []);
  ok(routes("guest").every(({ method }) => method === "GET"));
});

Deno.test("HTTP access: the role of the token decides, and refusals are logged", async () => {
  const access = new AccessTokens([
    { name: "grafana", role: "read", token: "g-secret" },
    { name: "deploy", role: "write", token: "d-secret" },
  ]);
  const logger = new RecordingLogger();
  const audit = new AuditLog(new FakeClock(), logger);
  await withServer({ access, audit }, async ({ port }, source) => {
    const post = async (token: string) => {
      const headers = { ...JSON_TYPE, Authorization: `Bearer ${token}` };
      const { status, text } = await send(port, "POST /v1/events", headers, '{"name":"x"}');
      return [status, text === "" ? "" : JSON.parse(text).error];
    };
    deepEqual(await post("g-secret"), [
      403,
      "Permission denied: event needs a token with the role write. The role of 'grafana' is read.",
    ]);
    equal((await post("wrong"))[0], 401);
    deepEqual(source.sentEvents, []);
    deepEqual(await post("d-secret"), [204, ""]);
    equal((await send(port, "GET /metrics", { Authorization: "Bearer g-secret" })).status, 200);
  });
  deepEqual(logger.lines.map((line) => line.replace(/:\d+/, ":PORT")), [
    "WARN agent.audit: Refused 'grafana' at 127.0.0.1:PORT: event needs a token with the role write",
    "WARN agent.audit: Refused 127.0.0.1:PORT: wrong token",
  ]);
});

Deno.test("HTTP access: a reload ends the event streams of tokens that are gone", async () => {
  const grafana = { name: "grafana", role: "read", token: "g-secret" } as const;
  const access = new AccessTokens([grafana]);
  await withServer({ access }, async ({ url }) => {
    const headers = { Authorization: "Bearer g-secret" };
    const open = () => fetch(`${url}/v1/events`, { headers });
    const first = await open();
    access.replace(new AccessTokens([grafana]));
    const second = await open();
    access.replace(new AccessTokens([{ ...grafana, token: "new" }]));
    for (const stream of [first, second]) await rejects(stream.text());
  });
});

Deno.test("HTTP access: without tokens, only a client on this host is more than a guest", () => {
  const cases = [
    ["0.0.0.0", "127.0.0.1:5", "admin"],
    ["::", "[::1]:5", "admin"],
    ["::", "[::ffff:127.0.0.1]:5", "admin"],
    ["10.0.0.1", "10.0.0.1:5", "admin"],
    ["fd00:0::1", "[fd00::1]:5", "admin"],
    ["10.0.0.1", "10.0.0.2:5", "guest"],
    ["0.0.0.0", "172.17.0.1:5", "guest"],
    ["::", "[fe80::1%eth0]:5", "guest"],
  ];
  for (const [host, remote, role] of cases) {
    const rules = { host, access: AccessTokens.of(""), names: [] };
    equal(checkAccess(new Headers(TOKEN), rules, { command: "report" }, remote).role, role, remote);
  }
});

Deno.test("HTTP access: without tokens, a request through a proxy can read, but change nothing", async () => {
  await withServer({}, async ({ port }) => {
    const post = (headers: object) =>
      send(port, "POST /v1/events", { ...JSON_TYPE, ...headers }, '{"name":"x"}');
    for (const name of ["Forwarded", "X-Forwarded-For", "X-Real-IP"]) {
      const headers = { [name]: "127.0.0.1" };
      for (const path of ["/metrics", "/readyz", "/ui/", "/v1/report", "/v1/findings"]) {
        equal((await send(port, `GET ${path}`, headers)).status, 200, path);
      }
      for (const { method, path } of ROUTES.filter(({ method }) => method !== "GET")) {
        equal((await send(port, `${method} ${path.replace("{name}", "x")}`, headers)).status, 401, path);
      }
      match(
        (await post(headers)).text,
        /'admin_tokens'.* 'write_tokens'.* 'serf' commands .* including Prometheus/,
      );
    }
    equal((await post({})).status, 204);
  });
});

Deno.test("HTTP access: a reload keeps the streams of remote guests, unless it adds a token", () => {
  const access = AccessTokens.of("");
  const guest = checkAccess(
    new Headers(),
    { host: "::", access, names: [] },
    { command: "stream" },
    "10.0.0.2:5",
  );
  access.replace(AccessTokens.of(""));
  ok(access.isValid(guest));
  access.replace(AccessTokens.of("secret"));
  ok(!access.isValid(guest));
});
