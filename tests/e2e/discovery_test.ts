/** The examples of docs/discovery.md with Debian's HAProxy, nginx and dnsmasq, in front of three web servers. */
import { commandAt, eventually, runCommand, type RunningAgent, sleep, withAgents } from "../../lab/agents.ts";
import { existing, OURS } from "../../lab/binaries.ts";
import { deepEqual, equal, ok } from "../support/assert.ts";
import { example } from "../support/discovery_examples.ts";
import { CAN_MOUNT, MountNamespace } from "../support/namespaces.ts";
import { RunningChild } from "../support/running_child.ts";

const [HAPROXY, NGINX, DNSMASQ] = ["haproxy", "nginx", "dnsmasq"].map((name) =>
  existing(`/usr/sbin/${name}`)
);
/** The host of the proxies, of the resolver, and of the agent that they ask. */
const FRONT = "127.0.75.1";
const WEB_HOSTS = ["127.0.75.11", "127.0.75.12", "127.0.75.13"];
const LIMIT_MS = 60_000;

/** A web server that answers with its address. Stopping it breaks its running requests. */
class WebServer {
  #server: Deno.HttpServer | undefined;
  #abort = new AbortController();
  /** The requests so far, and those without an answer. Checks do not count. */
  requests = 0;
  running = 0;

  constructor(readonly host: string, readonly agent: RunningAgent) {}

  start(): void {
    const { signal } = this.#abort = new AbortController();
    this.#server = Deno.serve({ hostname: this.host, port: 8080, signal, onListen() {} }, async ({ url }) => {
      if (url.endsWith("/health")) return new Response();
      this.requests++;
      this.running++;
      await sleep(50);
      this.running--;
      return new Response(this.host, { status: signal.aborted ? 500 : 200 });
    });
  }

  async stop(): Promise<void> {
    this.#abort.abort();
    await this.#server?.finished;
  }
}

Deno.test({
  name:
    "e2e: discovery: HAProxy, nginx and dnsmasq follow the checks, and a rolling restart loses no request",
  ignore: [OURS, HAPROXY, NGINX, DNSMASQ].includes(undefined) || !CAN_MOUNT,
  fn: () =>
    withAgents(async (start) => {
      const front = await start({
        binary: OURS!,
        name: "front",
        host: FRONT,
        args: [`-dns-addr=${FRONT}:8600`],
      });
      const { directory } = front, servers: WebServer[] = [], programs: RunningChild[] = [];
      const run = async (program: string, config: string, ...args: string[]) => {
        const path = `${directory}/${programs.length}.conf`;
        await Deno.writeTextFile(path, config);
        programs.push(new RunningChild(program, args.map((arg) => arg.replace("FILE", path)), directory));
      };
      try {
        for (const host of WEB_HOSTS) {
          const file = `${directory}/${host}.json`, args = [`-config-file=${file}`, `-join=${FRONT}`];
          await Deno.writeTextFile(
            file,
            example("json", { "127.0.0.1": host, '"1s"': '"200ms", "timeout": "1m"' }),
          );
          servers.push(
            new WebServer(host, await start({ binary: OURS!, name: `web${servers.length}`, host, args })),
          );
          servers.at(-1)!.start();
        }
        const agent = { "127.0.0.1": FRONT };
        const statistics =
          `listen stats\n  mode http\n  bind ${FRONT}:8002\n  stats uri /\n  stats show-legends\n`;
        await run(
          HAPROXY!,
          example("haproxy", { ...agent, ":80\n": `${FRONT}:8000\n` }) + statistics,
          "-db",
          "-f",
          "FILE",
        );
        const site = example("nginx", { ...agent, "listen 80": `listen ${FRONT}:8001` });
        await run(NGINX!, nginxConfig(site), "-p", directory, "-e", "stderr", "-c", "FILE");
        const own = [
          "--no-daemon",
          "--no-resolv",
          "--stop-dns-rebind",
          "--bind-interfaces",
          `--listen-address=${FRONT}`,
        ];
        await run(DNSMASQ!, example("dnsmasq", agent), "--conf-file=FILE", ...own);
        await restartUnderLoad(servers);
        await followFailure(servers, directory);
      } catch (error) {
        for (const { stdout, stderr } of programs) console.error(stdout, stderr);
        throw error;
      } finally {
        await Promise.all([
          ...programs.map((program) => program.kill()),
          ...servers.map((server) => server.stop()),
        ]);
      }
    }),
});

/** One process, whose files are all in its own directory. */
function nginxConfig(site: string): string {
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) =>
    `${kind}_temp_path nginx;`
  );
  return `daemon off; master_process off; pid nginx.pid; events {} http { access_log off; ${
    paths.join(" ")
  } ${site} }`;
}

async function restartUnderLoad(servers: readonly WebServer[]): Promise<void> {
  await untilBalanced(WEB_HOSTS);
  const failures: string[] = [];
  let isLoaded = true;
  // A proxy does not repeat a POST that it has sent.
  const clients = Array.from({ length: 6 }, async () => {
    while (isLoaded) {
      const answer = await request(8000, "POST");
      if (!WEB_HOSTS.includes(answer)) failures.push(answer);
    }
  });
  try {
    for (const server of servers) {
      await commandAt(OURS!, server.agent, "drain");
      await untilBalanced(WEB_HOSTS.filter((host) => host !== server.host));
      await eventually("its requests have ended", LIMIT_MS, () => server.running === 0);
      await server.stop();
      const { requests } = server,
        total = () => servers.reduce((sum, { requests }) => sum + requests, 0),
        before = total();
      await eventually("the others get requests", LIMIT_MS, () => total() >= before + 20);
      server.start();
      await commandAt(OURS!, server.agent, "drain", "-off");
      await eventually("it gets requests again", LIMIT_MS, () => server.requests > requests);
    }
  } finally {
    isLoaded = false;
    await Promise.all(clients);
  }
  deepEqual(failures, []);
  const [total] = (await haproxyRows()).filter((row) => row["svname"] === "BACKEND");
  deepEqual([total!["wretr"], total!["wredis"]], ["0", "0"], "HAProxy has repeated no connection");
}

/** All but one of the services end, while their agents keep running. */
async function followFailure([remaining, ...others]: readonly WebServer[], directory: string): Promise<void> {
  await Deno.writeTextFile(`${directory}/resolv.conf`, `nameserver ${FRONT}\n`);
  await using mounts = await MountNamespace.create(`mount --bind ${directory}/resolv.conf /etc/resolv.conf`);
  const curl = await mounts.executable(`${directory}/curl`, "/usr/bin/curl");
  const getent = await mounts.executable(`${directory}/getent`, "/usr/bin/getent");
  const resolved = async () => {
    const { stdout } = await runCommand(getent, ["ahosts", "web.service.serf"]);
    return [...new Set(stdout.match(/^\S+/gm))].sort().join();
  };
  const seen = new Set<string>();
  await eventually("nginx uses all servers", LIMIT_MS, async () => {
    seen.add(await request(8001));
    return WEB_HOSTS.every((host) => seen.has(host));
  }, 0);
  equal(await resolved(), WEB_HOSTS.join());

  // A server that is drained still answers, so a proxy that ignores DNS would use it.
  await commandAt(OURS!, others[0]!.agent, "drain");
  await others[1]!.stop();
  await untilBalanced([remaining!.host]);
  await eventually("nginx uses the remaining server", LIMIT_MS, async () => {
    const answers = await Promise.all(Array.from({ length: 30 }, () => request(8001)));
    return answers.every((answer) => answer === remaining!.host);
  }, 300);
  equal(await resolved(), remaining!.host);
  const { stdout, stderr } = await runCommand(curl, ["-sS", "web.service.serf:8080"]);
  ok(stdout === remaining!.host, stdout + stderr);
}

/** @returns the address of the web server that has answered, or what went wrong. */
async function request(port: number, method = "GET"): Promise<string> {
  try {
    const response = await fetch(`http://${FRONT}:${port}/`, { method }), text = await response.text();
    return response.ok ? text : `${response.status} ${text}`;
  } catch (error) {
    return `${error}`;
  }
}

/** Waits until HAProxy has exactly these servers in use, and no connections to others. */
async function untilBalanced(hosts: readonly string[]): Promise<void> {
  await eventually(`HAProxy uses ${hosts}`, LIMIT_MS, async () => {
    const slots = (await haproxyRows()).filter((row) => row["svname"]!.startsWith("web"));
    const used = slots.filter((row) => !row["status"]!.startsWith("MAINT") || row["scur"] !== "0");
    return used.map((row) => row["addr"]).sort().join() === hosts.map((host) => `${host}:8080`).join();
  }, 200);
}

/** HAProxy's statistics about the proxy `web`. Empty until it listens. */
async function haproxyRows(): Promise<Record<string, string | undefined>[]> {
  const text = await fetch(`http://${FRONT}:8002/;csv`).then((response) => response.text(), () => "");
  const [head, ...rows] = text.split("\n").map((line) => line.split(","));
  return rows.filter(([proxy]) => proxy === "web").map((row) =>
    Object.fromEntries(head!.map((name, i) => [name, row[i]]))
  );
}
