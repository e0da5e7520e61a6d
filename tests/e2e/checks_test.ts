/** Checks of real services, and `serf drain`. */
import { deepEqual, equal, match } from "../support/assert.ts";
import {
  commandAt,
  eventually,
  membersOf,
  PATIENCE_MS,
  runCommand,
  type RunningAgent,
  withAgents,
} from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import type { ServiceCheck } from "../../lib/report/service_checks.ts";
import { Certificates, testWithAuthorities } from "../support/certificates.ts";
import { RunningChild } from "../support/running_child.ts";

/** Waits until the agent lists exactly these tags of the member `web1`. */
function hasTags(ours: string, agent: RunningAgent, names: string): Promise<boolean> {
  return eventually(`the tags '${names}'`, PATIENCE_MS, async () => {
    const member = (await membersOf(ours, agent.rpc)).find(({ name }) => name === "web1");
    return Object.keys(member?.tags ?? { none: "" }).sort().join(" ") === names;
  }, 250);
}

testOurs(
  "e2e: checks use no proxy, follow no redirect, and verify certificates unless told not to",
  async (ours) => {
    const directory = await Deno.makeTempDir();
    using made = new Certificates();
    const authority = await made.authority("authority");
    const certificate = await made.server({ issuer: authority });
    const local = { hostname: "127.0.0.1", port: 0, onListen() {} };
    const answer = ({ url, headers }: Request) => {
      if (url.endsWith("/moved")) return Response.redirect(new URL("/", url));
      if (url.endsWith("/private")) {
        return new Response(null, {
          status: headers.get("authorization") === `Basic ${btoa("a:b@c")}` ? 204 : 401,
        });
      }
      return new Response("fine");
    };
    await using plain = Deno.serve(local, answer);
    // `fetch` refuses this port.
    await using odd = Deno.serve({ ...local, hostname: "127.0.39.1", port: 6667 }, answer);
    await using secure = Deno.serve({ ...local, cert: certificate.pem, key: certificate.key }, answer);
    using silent = Deno.listen(local);
    const at = `127.0.0.1:${plain.addr.port}`;
    const tls = secure.addr.port;
    const good = {
      http: { http: `http://${at}/` },
      port: { http: `http://127.0.39.1:${odd.addr.port}` },
      password: { http: `http://a:b%40c@${at}/private` },
      signed: { http: `https://localhost:${tls}/` },
      skipped: { http: `https://127.0.0.1:${tls}/`, tls_skip_verify: true },
      tcp: { tcp: at },
      // The agent has no PATH, so the shell searches its own directories.
      command: { command: "sleep 0" },
    };
    const bad = {
      dead: [{ http: "http://127.0.39.1:9/" }, /connection refused/],
      deadTls: [{ http: "https://127.0.39.1:9/" }, /connection refused/],
      moved: [{ http: `http://${at}/moved` }, /^HTTP status 302: health checks don't follow redirects/],
      wrong: [{ http: `http://a:secret@${at}/private` }, /^HTTP status 401$/],
      name: [{ http: `https://127.0.0.1:${tls}/` }, /certificate/],
      notTls: [{ http: `https://${at}/`, tls_skip_verify: true }, /^TLS: /],
      notPlain: [{ http: `http://127.0.0.1:${tls}/` }, /not HTTP|without an answer/],
      silent: [{ http: `http://127.0.0.1:${silent.addr.port}/`, timeout: "200ms" }, /within 200ms|timeout/],
      silentTls: [{ http: `https://127.0.0.1:${silent.addr.port}/`, timeout: "200ms" }, /within 200ms/],
      closed: [{ tcp: "127.0.39.1:9" }, /connection refused/],
      exit: [{ command: "printf 'no %s' ro'om'; exit 3" }, /^exit status 3: no room$/],
      slow: [{ command: "sleep 60", timeout: "200ms" }, /^no result within 200ms$/],
    } as const;
    const checks = [
      ...Object.entries(good),
      ...Object.entries(bad).map(([name, [check]]) => [name, check] as const),
    ]
      .map(([name, check]) => ({ tags: { [name]: "" }, interval: "1h", timeout: "30s", ...check }));
    await Deno.writeTextFile(`${directory}/a.json`, JSON.stringify({ checks }));
    await withAgents(async (start) => {
      const env = {
        HTTP_PROXY: `http://${at}`,
        HTTPS_PROXY: `http://${at}`,
        DENO_CERT: authority.path,
      };
      const args = [`-config-file=${directory}/a.json`];
      const agent = await start({ binary: ours, name: "web1", host: "127.0.39.1", args, env });
      const told = () => [...agent.output.matchAll(/The check '(\w+)' (?:passes|fails: (.*))/g)];
      await eventually("all results", PATIENCE_MS, () => told().length === checks.length);
      const reasons = new Map(told().map(([, name, reason]) => [name, reason ?? ""]));
      for (const name of Object.keys(good)) equal(reasons.get(name), "", name);
      for (const [name, [, reason]] of Object.entries(bad)) match(reasons.get(name)!, reason, name);
      await hasTags(ours, agent, Object.keys(good).sort().join(" "));
    });
    await Deno.remove(directory, { recursive: true });
  },
);

/** Python's server ends a connection without TLS's close_notify. It answers 200 only with the right name and headers. */
const PYTHON_SERVER = `
import http.server, ssl, sys
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        sent = [self.request.asked, self.headers.get_all("Host"), self.headers["X-Token"]]
        self.send_response(200 if sent == ["localhost", ["shop"], "a secret"] else 403)
        self.end_headers()
    def log_message(*_): pass
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(*sys.argv[1:])
context.sni_callback = lambda socket, name, _: setattr(socket, "asked", name)
server = http.server.HTTPServer(("127.0.39.4", 8443), Handler)
server.socket = context.wrap_socket(server.socket, server_side=True)
print("ready", flush=True)
server.serve_forever()`;

testWithAuthorities(
  "e2e: an HTTPS check uses headers, tls_server_name and tls_ca_file, and tolerates an abrupt close",
  async (ours) => {
    const directory = await Deno.makeTempDir();
    using made = new Certificates();
    const authority = await made.authority("authority");
    const certificate = await made.server({ issuer: authority });
    const server = new RunningChild(
      "python3",
      ["-c", PYTHON_SERVER, certificate.path, certificate.keyPath],
      directory,
    );
    const headers = { "host": "shop", "X-Token": "a secret" };
    const good = { headers, tls_server_name: "localhost", tls_ca_file: authority.path };
    const checks = Object.entries({
      good,
      ...Object.fromEntries(Object.keys(good).map((key) => [key, { ...good, [key]: null }])),
    })
      .map(([name, keys]) => ({
        tags: { [name]: "" },
        http: "https://127.0.39.4:8443/",
        timeout: "1m",
        ...keys,
      }))
      .map((check, index) => ({ ...check, interval: index === 0 ? "100ms" : "1h" }));
    await Deno.writeTextFile(`${directory}/a.json`, JSON.stringify({ checks }));
    await withAgents(async (start) => {
      await server.until("ready");
      const agent = await start({
        binary: ours,
        name: "web1",
        host: "127.0.39.4",
        args: [`-config-file=${directory}/a.json`],
      });
      const [first, ...others] = await eventually("20 runs", PATIENCE_MS, async () => {
        const { serviceChecks } = JSON.parse(await commandAt(ours, agent, "status", "-format=json"));
        return serviceChecks[0].runs >= 20 && serviceChecks.every(({ runs }: ServiceCheck) => runs > 0) &&
          serviceChecks as ServiceCheck[];
      }, 500);
      equal(first!.failures, 0, agent.output);
      match(
        others.map(({ reason }: ServiceCheck) => reason).join("\n"),
        /^HTTP status 403\nTLS: .*certificate.*\nTLS: .*certificate.*$/,
      );
      match(agent.output, /every user of this host can read the secrets/);
      equal(agent.output.includes("a secret"), false);
    }).finally(() => server.kill());
    await Deno.remove(directory, { recursive: true });
  },
);

testOurs(
  "e2e: other members see tags change with a check, a reload and a drain, and the drain survives SIGKILL",
  async (ours) => {
    const directory = await Deno.makeTempDir();
    let status = 200;
    const local = { hostname: "127.0.0.1", port: 0, onListen() {} };
    await using service = Deno.serve(local, () => new Response("", { status }));
    const web = {
      tags: { web: "8080" },
      http: `http://127.0.0.1:${service.addr.port}/`,
      interval: "200ms",
      timeout: "1m",
    };
    const configure = (...checks: object[]) =>
      Deno.writeTextFile(`${directory}/a.json`, JSON.stringify({ checks }));
    const args = [`-config-file=${directory}/a.json`, `-snapshot=${directory}/snapshot`, "-join=127.0.39.3"];
    const spec = { binary: ours, name: "web1", host: "127.0.39.2", args };
    await configure(web);
    await withAgents(async (start) => {
      const other = await start({ binary: ours, name: "proxy", host: "127.0.39.3" });
      const first = await start(spec);
      await hasTags(ours, other, "web");
      status = 503;
      await hasTags(ours, other, "");
      status = 200;
      await configure(web, { tags: { db: "" }, command: "true", timeout: "1m" });
      await commandAt(ours, first, "reload");
      await hasTags(ours, other, "db web");
      const clash = await runCommand(ours, ["tags", `-rpc-addr=${first.rpc}`, "-delete=db"]);
      match(clash.stdout + clash.stderr, /^Error setting tags: The tag 'db' belongs to the check 'db'/);

      equal(await commandAt(ours, first, "drain"), "Drained: the tags of all checks are removed\n");
      await hasTags(ours, other, "");
      await first.kill();
      const second = await start(spec);
      await hasTags(ours, second, "");
      status = 500;
      deepEqual(await runCommand(ours, ["drain", `-rpc-addr=${second.rpc}`, "-off"]), {
        code: 0,
        stdout: "The agent is not drained\n",
        stderr: "The check 'web' is failing, so its tags are not published: HTTP status 500\n",
      });
      await hasTags(ours, other, "db");
    });
    await Deno.remove(directory, { recursive: true });
  },
);
