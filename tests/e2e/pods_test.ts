/**
 * Runs the command line and the configuration of packaging/kubernetes.yaml. The test plays the parts of Kubernetes: it gives
 * each pod a network namespace, its volumes and its user, publishes its address in DNS, and sends the probes.
 */
import { parseAllDocuments } from "yaml";
import { equal, match, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { BridgedHosts, quoted } from "../support/bridged_hosts.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";

const DOMAIN = "shop.svc.cluster.local";
const SECRET: Record<string, string> = { encrypt_key: btoa("k".repeat(32)), rpc_auth: "s3cret" };

const MANIFEST = await Deno.readTextFile(`${ROOT}/packaging/kubernetes.yaml`);
// Kubernetes reads YAML 1.1, in which 0440 is an octal number.
const [SERVICE, CONFIG_MAP, STATEFUL_SET] = parseAllDocuments(MANIFEST, { version: "1.1" }).map((one) =>
  one.toJS()
);
const POD = STATEFUL_SET.spec.template.spec;
const [CONTAINER] = POD.containers;

/** The environment of the container. */
function environmentOf(name: string, ip: string): Record<string, string> {
  const fields: Record<string, string> = { "metadata.name": name, "status.podIP": ip };
  const env: Record<string, string> = {};
  for (const { name, valueFrom: { fieldRef, secretKeyRef } } of CONTAINER.env) {
    env[name] = fieldRef === undefined ? SECRET[secretKeyRef.key]! : fields[fieldRef.fieldPath]!;
  }
  return env;
}

/** Shell commands that mount the volumes of the container, and make its other files read-only. */
function mountVolumes(): string {
  const lines: string[] = [];
  for (const { name, mountPath: path, readOnly } of CONTAINER.volumeMounts) {
    const { configMap, secret } = POD.volumes.find((volume: { name: string }) => volume.name === name);
    lines.push(`mkdir -p ${path}; mount -t tmpfs tmpfs ${path}`);
    for (const [file, text] of Object.entries<string>(configMap ? CONFIG_MAP.data : secret ? SECRET : {})) {
      const mode = (secret?.defaultMode ?? 0o644).toString(8);
      const group = POD.securityContext.fsGroup;
      lines.push(`printf %s ${quoted(text)} | install -m ${mode} -g ${group} /dev/stdin ${path}/${file}`);
    }
    if (readOnly) lines.push(`mount -o remount,bind,ro ${path}`);
  }
  return [...lines, "mount -o remount,bind,ro /"].join("\n");
}

/** A shell command that runs `serf` as the container does. */
function inContainer(args: readonly string[], env: Record<string, string>): string {
  const { runAsUser, runAsGroup } = POD.securityContext;
  const words = [
    ...["setpriv", `--reuid=${runAsUser}`, `--regid=${runAsGroup}`, "--clear-groups", "--no-new-privs"],
    ...["env", "-i", ...Object.entries(env).map((pair) => pair.join("=")), "/usr/local/bin/serf"],
    ...args.map((arg) => arg.replace(/\$\((\w+)\)/g, (_, name) => env[name]!)),
  ];
  return `cd /; exec ${words.map(quoted).join(" ")}`;
}

/** @param network the addresses without their last number, such as `240.10.0.`. */
async function createCluster(sandbox: Sandbox, network: string) {
  const isIpv6 = network.includes(":");
  const prefix = isIpv6 ? "/64" : "/24";
  const dnsIp = `${network}1`;
  const hosts = await BridgedHosts.create(sandbox, dnsIp + prefix);
  /** Sets the addresses of the Service's name. */
  const publish = (...ips: string[]) => {
    const zone = { [`${SERVICE.metadata.name}.${DOMAIN} ${isIpv6 ? "AAAA" : "A"}`]: ips };
    return hosts.output(`echo ${quoted(JSON.stringify(zone))} > zone.new; mv zone.new zone`);
  };
  await publish();
  const dns = hosts.run(`
    printf 'nameserver ${dnsIp}\nsearch ${DOMAIN}\noptions ndots:5\n' > /etc/resolv.conf
    export HOME=${Deno.env.get("HOME") ?? "/root"}
    exec ${Deno.execPath()} run -qA --config=${ROOT}/deno.json ${ROOT}/tests/support/dns_server.ts ${dnsIp} zone`);
  ok(await dns.until("ready."), dns.stdout);
  return {
    publish,
    start: (name: string, number: number) => startPod(hosts, name, network + number, prefix),
  };
}

async function startPod(hosts: BridgedHosts, name: string, ip: string, prefix: string) {
  const host = await hosts.add(ip + prefix);
  const env = environmentOf(name, ip);
  const address = ip.includes(":") ? `[${ip}]` : ip;
  const agent = hosts.run(`${mountVolumes()}\necho "pid $$."\n${inContainer(CONTAINER.args, env)}`, host);
  ok(await agent.until("Log data will now stream in"), agent.stdout);
  /** @returns the status code. */
  const get = ({ path, port }: { path: string; port: string }) => {
    const { containerPort } = CONTAINER.ports.find((one: { name: string }) => one.name === port);
    return hosts.output(
      `curl -sg --noproxy '*' -o /dev/null -w '%{http_code}' http://${address}:${containerPort}${path}`,
    );
  };
  const members = () => hosts.output(inContainer(["members"], env), host);
  return {
    ip,
    agent,
    get,
    isReady: async () => await get(CONTAINER.readinessProbe.httpGet) === "200",
    comesToList: (line: RegExp) =>
      eventually(`${name} lists ${line}`, PATIENCE_MS, async () => line.test(await members()), 500),
    terminate: () => hosts.output(`kill -TERM ${/pid (\d+)\./.exec(agent.stdout)![1]}`),
  };
}

Deno.test("pods: the Service of the manifest publishes the pods of the StatefulSet before they are ready", () => {
  const { clusterIP, publishNotReadyAddresses, selector } = SERVICE.spec;
  equal(`${clusterIP} ${publishNotReadyAddresses}`, "None true");
  for (const [label, value] of Object.entries(selector)) {
    equal(STATEFUL_SET.spec.template.metadata.labels[label], value);
  }
});

Deno.test({
  name:
    "e2e: pods: the manifest's agents become ready, form a cluster, leave it, and return at new addresses",
  ignore: OURS === undefined || !CAN_SANDBOX,
  async fn() {
    await using sandbox = await Sandbox.create(OURS!);
    // An agent would not choose an address of this network by itself.
    const { start, publish } = await createCluster(sandbox, "240.10.0.");
    const first = await start("serf-0", 10);
    equal(await first.get(CONTAINER.livenessProbe.httpGet), "200");
    equal(await first.isReady(), false, "its name does not resolve yet");
    equal(await first.get({ path: "/v1/members", port: "http" }), "401");
    await publish(first.ip);
    await eventually("the lone pod is ready", PATIENCE_MS, first.isReady, 500);
    match(first.agent.stdout, /Encrypted: true/);

    const second = await start("serf-1", 11);
    await first.comesToList(/^serf-1 +240.10.0.11:7946 +alive +role=pod/m);
    ok(await second.isReady());
    await second.terminate();
    equal(await second.agent.ended(), 0);
    await first.comesToList(/^serf-1 .* left/m);
    ok(await first.isReady(), "the last pod stays ready");

    await start("serf-1", 12);
    await first.comesToList(/^serf-1 +240.10.0.12:7946 +alive/m);
    equal(/Warning|\[ERR\]/.exec(second.agent.stdout), null, second.agent.stdout);
  },
});

Deno.test({
  name: "e2e: pods: the manifest works in a cluster that has only IPv6",
  ignore: OURS === undefined || !CAN_SANDBOX,
  async fn() {
    await using sandbox = await Sandbox.create(OURS!);
    const { start, publish } = await createCluster(sandbox, "2001:db8::");
    await publish("2001:db8::10");
    const first = await start("serf-0", 10);
    const second = await start("serf-1", 11);
    await first.comesToList(/^serf-1 +\[2001:db8::11\]:7946 +alive/m);
    await eventually("the second pod is ready", PATIENCE_MS, second.isReady, 500);
  },
});
