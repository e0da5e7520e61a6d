/** The examples of docs/discovery.md with Debian's HAProxy, nginx and dnsmasq, in front of three web servers. */
import { commandAt, eventually, PATIENCE_MS, runCommand, type RunningAgent } from "../lab/agents.ts";
import { existing, OURS } from "../lab/binaries.ts";
import { deepEqual, equal, ok } from "../support/assert.ts";
import { example } from "../support/discovery_examples.ts";
import { CAN_MOUNT, MountNamespace } from "../support/namespaces.ts";
import { HAPROXY, type WebFarm, type WebServer, withWebFarm } from "../support/web_farm.ts";

const [NGINX, DNSMASQ] = ["nginx", "dnsmasq"].map((name) => existing(`/usr/sbin/${name}`));
const NGINX_PORT = 8001;

Deno.test({
  name:
    "e2e: discovery: HAProxy, nginx and dnsmasq follow the checks, and a rolling restart loses no request",
  ignore: [OURS, HAPROXY, NGINX, DNSMASQ].includes(undefined) || !CAN_MOUNT,
  fn: () =>
    withWebFarm("127.0.75", async (farm) => {
      const { front, directory } = farm;
      const first = await farm.agent(1);
      const agents: RunningAgent[] = [];
      for (const number of [2, 3, 4]) {
        agents.push(await farm.agent(number, { checks: [farm.serve(number).check()] }));
      }
      await farm.startHaproxy();
      const site = example("nginx", { "127.0.0.1": front, "listen 80": `listen ${front}:${NGINX_PORT}` });
      await farm.run(NGINX!, nginxConfig(site), "-p", directory, "-e", "stderr", "-c", "FILE");
      const own = [
        "--no-daemon",
        "--no-resolv",
        "--stop-dns-rebind",
        "--bind-interfaces",
        `--listen-address=${front}`,
      ];
      const forwarding = example("dnsmasq", { "127.0.0.1": front, "10.0.0.2": `${farm.network}.2` });
      await farm.run(DNSMASQ!, forwarding, "--conf-file=FILE", ...own);
      await restartUnderLoad(farm, agents);
      // From here on, only the second agent answers.
      await first.kill();
      await followFailure(farm, agents[1]!);
    }),
});

/** One process, with all its files in its own directory. */
function nginxConfig(site: string): string {
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) =>
    `${kind}_temp_path nginx;`
  );
  return `daemon off; master_process off; pid nginx.pid; events {} http { access_log off; ${
    paths.join(" ")
  } ${site} }`;
}

async function restartUnderLoad(farm: WebFarm, agents: readonly RunningAgent[]): Promise<void> {
  await farm.untilBalanced(farm.servers);
  const failures = await farm.underLoad(async () => {
    for (const [index, server] of farm.servers.entries()) {
      await commandAt(OURS!, agents[index]!, "drain");
      await farm.untilBalanced(farm.servers.filter((other) => other !== server));
      await eventually("its requests have ended", PATIENCE_MS, () => server.running === 0);
      await server.stop();
      await farm.untilServed(20);
      const { requests } = server.start();
      await commandAt(OURS!, agents[index]!, "drain", "-off");
      await eventually("it gets requests again", PATIENCE_MS, () => server.requests > requests);
    }
  });
  deepEqual(failures, []);
  const [total] = (await farm.haproxyRows()).filter((row) => row["svname"] === "BACKEND");
  deepEqual([total!["wretr"], total!["wredis"]], ["0", "0"], "HAProxy has repeated no connection");
}

/** All but one of the services end, while their agents keep running. */
async function followFailure(farm: WebFarm, second: RunningAgent): Promise<void> {
  const { directory, servers } = farm;
  const [remaining, , last] = servers as [WebServer, WebServer, WebServer];
  await Deno.writeTextFile(`${directory}/resolv.conf`, `nameserver ${farm.front}\n`);
  await using mounts = await MountNamespace.create(`mount --bind ${directory}/resolv.conf /etc/resolv.conf`);
  const curl = await mounts.executable(`${directory}/curl`, "/usr/bin/curl");
  const getent = await mounts.executable(`${directory}/getent`, "/usr/bin/getent");
  const resolved = async () => {
    const { stdout } = await runCommand(getent, ["ahosts", "web.service.serf"]);
    return [...new Set(stdout.match(/^\S+/gm))].sort().join();
  };
  const seen = new Set<string>();
  await eventually("nginx uses all servers", PATIENCE_MS, async () => {
    seen.add(await farm.request(NGINX_PORT));
    return servers.every(({ address }) => seen.has(address));
  }, 0);
  equal(await resolved(), servers.map(({ host }) => host).join());

  // A server that is drained still answers, so a proxy that ignores DNS would use it.
  await commandAt(OURS!, second, "drain");
  await last.stop();
  await farm.untilBalanced([remaining]);
  await eventually("nginx uses the remaining server", PATIENCE_MS, async () => {
    const answers = await Promise.all(Array.from({ length: 30 }, () => farm.request(NGINX_PORT)));
    return answers.every((answer) => answer === remaining.address);
  }, 300);
  equal(await resolved(), remaining.host);
  const { stdout, stderr } = await runCommand(curl, ["-sS", "web.service.serf:8080"]);
  ok(stdout === remaining.address, stdout + stderr);
}
