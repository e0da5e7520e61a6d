/** `serf init` on hosts with Docker, with a taken port, and when it is repeated. */
import { runCli } from "../../../../lib/cli/all_commands.ts";
import { decodeSecret, encodeSecret } from "../../../../lib/cli/init/secret.ts";
import { ListenError, TransportError } from "../../../../lib/base/errors.ts";
import { keyFingerprint } from "../../../../lib/agent/diagnosis/key_fingerprint.ts";
import { decodeGoBase64 } from "../../../../lib/base/go_base64.ts";
import { deepEqual, equal, match } from "../../../support/assert.ts";
import { FakePlatform, inTime } from "../../../support/fakes/platform.ts";
import { FakeAgent } from "../fake_agent.ts";

const KEY = btoa("sixteen bytes ok");
const CONFIG = "/etc/serf/cluster.json";
const PRIVATE = { eth0: "10.0.0.2/24" };
const RENTED = { eth0: "203.0.113.5/24", docker0: "172.17.0.1/16" };

/** A host with the package, whose default route is on eth0. */
class Host extends FakePlatform {
  /** The agent of the service, if it runs. */
  agent;
  takenPorts = [];

  constructor(addresses, files = {}) {
    const interfaces = Object.entries(addresses).map(([interfaceName, cidr]) => {
      const [host, length] = cidr.split("/");
      return { interfaceName, host, prefixLength: Number(length) };
    });
    super({ interfaces, defaultInterface: "eth0", files: { "/etc/passwd": "_serf:x:99:99:::\n", ...files } });
  }

  dialStream = (host, port) =>
    port === 7373 && this.agent ? this.agent.fake.dialStream(host, port) : Promise.reject(
      new TransportError("refused", `dial tcp ${host}:${port}: connect: connection refused`),
    );

  bindService = (_host, port) =>
    Promise.reject(
      this.takenPorts.includes(port)
        ? new ListenError("tcp", true, "bind: address already in use")
        : new Error("this world has no sockets"),
    );

  /** Starts the agent on the default port. */
  runAgent(key) {
    const member = { Name: "host", Addr: Uint8Array.of(10, 0, 0, 2), Port: 7946, Status: "alive", Tags: {} };
    const bodies = {
      stats: { agent: { name: "host" }, serf: { encrypted: String(key !== undefined) } },
      members: { Members: [member] },
      report: { Report: JSON.stringify({ keys: key && [keyFingerprint(decodeGoBase64(key))] }) },
    };
    this.agent = new FakeAgent(({ command }) => ({ body: bodies[command] }));
    this.takenPorts.push(7946);
  }

  async init(...flags) {
    this.output = this.errors = "";
    equal(await runCli(["init", ...flags], this), 0, this.output + this.errors);
    return this.output;
  }

  async refuses(flags, text) {
    this.output = this.errors = "";
    equal(await runCli(["init", ...flags], this), 1, this.output);
    match(this.output + this.errors, text);
    deepEqual(this.files.writes, []);
  }

  /** @returns the flag that joins with this secret. */
  join(secret) {
    this.files.set("/secret", secret);
    return "-join=/secret";
  }

  get config() {
    return JSON.parse(this.files.readText(CONFIG));
  }
}

function secretOf(...addresses) {
  return encodeSecret({ key: KEY, profile: "lan", label: "", addresses });
}

Deno.test("init refuses to pick the address of a container bridge, and suggests an address for -advertise", async () => {
  for (const bridge of ["docker0", "docker_gwbridge", "br-0123456789ab", "podman0", "lxdbr0", "cni0"]) {
    const host = new Host({ eth0: RENTED.eth0, [bridge]: RENTED.docker0 });
    const text = new RegExp(
      `^This host needs -advertise, .* ${bridge}, .* use -advertise=203.0.113.5, .*\n$`,
    );
    await host.refuses([], text);
    await host.refuses([host.join(secretOf("203.0.113.4:7946"))], text);
    deepEqual(decodeSecret(await host.init("-advertise=203.0.113.5")).addresses, ["203.0.113.5:7946"]);
  }
  // The agent prefers the larger network.
  await new Host({ ...RENTED, eth1: "10.0.0.2/32" }).refuses([], /use -advertise=10\.0\.0\.2\n$/);
});

Deno.test("init accepts an ordinary bridge, and a container bridge that was chosen explicitly", async () => {
  match(await new Host({ eth0: RENTED.eth0, br0: "10.0.0.2/24" }).init(), /This host is 10\.0\.0\.2/);
  match(await new Host({ ...RENTED, ...PRIVATE }).init(), /This host is 10\.0\.0\.2/);
  match(await new Host(RENTED).init("-advertise=172.17.0.1"), /This host is 172\.17\.0\.1/);
  match(
    await new Host(RENTED, { "/etc/serf/a.json": '{"interface": "docker0"}' }).init(),
    /is 172\.17\.0\.1/,
  );
});

Deno.test("init -join fails if the secret has only addresses of this host", async () => {
  for (const addresses of [["172.17.0.1:7946"], ["127.0.0.1:7946"], ["172.17.0.1:7946", "10.0.0.2:7946"]]) {
    for (const flags of [[], ["-dir=/d"], ["-port=8000"]]) {
      const host = new Host({ ...RENTED, ...PRIVATE });
      await host.refuses(
        [host.join(secretOf(...addresses)), ...flags],
        /^The join secret lists only this host's own addresses/,
      );
    }
  }
});

Deno.test("init -join accepts this host's address in a join secret if the host created it, or has another address to join", async () => {
  const first = new Host(PRIVATE);
  const secret = await first.init();
  match(await first.init(first.join(secret)), /^This host has this key/);
  match(await first.init(first.join(secret), "-dir=/d", "-port=8000"), /^Wrote/);
  const others = [[secretOf("10.0.0.2:7946", "10.0.0.3:7946")], [secret, "-retry-join=seeds.example"]];
  for (const [text, ...flags] of others) {
    const host = new Host(PRIVATE);
    match(await host.init(host.join(text), ...flags), /^Wrote/);
  }
});

Deno.test("init fails if a program other than the service's agent has the gossip port", async () => {
  const host = new Host(PRIVATE);
  host.takenPorts = [7946, 8000];
  await host.refuses(
    [],
    /^Port 7946 is already in use by another program\. Choose a different port with -port\n$/,
  );
  await host.refuses([host.join(secretOf("10.0.0.1:7946"))], /^Port 7946 is already in use/);
  host.runAgent();
  await host.refuses(["-port=8000"], /^Port 8000 is already in use/);
  match(await host.init(), /^Wrote/);
});

Deno.test("init -dir never writes a port that is in use", async () => {
  const host = new Host(PRIVATE, { "/e/own.json": '{"rpc_addr": "127.0.0.1:7373"}' });
  host.takenPorts = [7946];
  host.listenStream = (_host, port) => {
    if (port === 7373) throw new ListenError("tcp", true, "bind: address already in use");
    return { close() {} };
  };
  const join = host.join(secretOf("10.0.0.1:7946"));
  await host.refuses(["-dir=/d", join], /^Port 7946 is already in use .* -port, or stop that program\n$/);
  await host.refuses(["-dir=/e", join, "-port=8000"], /^The RPC address 127\.0\.0\.1:7373 is already in use/);
  match(await host.init("-dir=/d", join, "-port=8000"), /SERF_RPC_ADDR=127\.0\.0\.1:2\d{4}$/m);
});

Deno.test("init refuses a port that another cluster on the host uses for gossip or RPC", async () => {
  const hostWith = (config) => new Host(PRIVATE, { "/etc/serf@a/cluster.json": JSON.stringify(config) });
  const bind = "0.0.0.0:8000";
  const taken = /^Port \d+ is already in use by the cluster 'a'/;
  for (const rpc_addr of ["unix:/run/serf@a/rpc.sock", "unix:///run/a.sock", undefined]) {
    await hostWith({ bind, rpc_addr }).refuses(["-port=8000"], taken);
    await hostWith({ rpc_addr, node_name: "a" }).refuses([], taken);
    match(await hostWith({ bind, rpc_addr }).init(), /^Wrote/);
  }
  await hostWith({ bind, rpc_addr: "127.0.0.1:8001" }).refuses(["-port=8001"], taken);
});

Deno.test("the join secret passes a non-default port on to the next host", async () => {
  const first = new Host(PRIVATE);
  const secret = await first.init("-port=8000", "-access=group");
  match(secret, /^This host uses the port 8000\./m);
  deepEqual(decodeSecret(await first.init("-dir=/etc/serf", "-print")), decodeSecret(secret));

  const next = new Host({ eth0: "10.0.0.3/24" });
  next.takenPorts = [7946];
  const flags = [next.join(secret), "-advertise=203.0.113.7"];
  await next.init(...flags);
  const { bind, advertise, retry_join, cluster } = next.config;
  deepEqual(
    [bind, advertise, retry_join, cluster],
    ["0.0.0.0:8000", "203.0.113.7:8000", ["10.0.0.2:8000"], undefined],
  );
  match(next.output, /^Wrote \/etc\/serf\/access\.json/);
  await next.init(...flags);
  equal(next.errors, "", "a repeat has nothing to warn of");

  const own = new Host({ eth0: "10.0.0.4/24" }, { "/etc/serf/a.json": '{"bind": "10.0.0.4"}' });
  await own.init(own.join(secret));
  equal(own.config.bind, undefined);
});

Deno.test("init -format=json names the unit, and asks for a restart until the agent uses the files", async () => {
  const host = new Host(PRIVATE);
  const outcome = async (...flags) => {
    const { unit, changed, restart } = JSON.parse(await host.init("-format=json", ...flags));
    return [unit, changed, restart];
  };
  host.runAgent();
  deepEqual(await outcome("-access=open"), ["serf", true, true]);
  const { secret, messages } = JSON.parse(host.output);
  equal(messages.at(-1), secret);
  deepEqual(await outcome(), ["serf", false, true]);
  host.runAgent(KEY);
  deepEqual(await outcome(), ["serf", false, true]);
  host.runAgent(decodeSecret(secret).key);
  deepEqual(await outcome(), ["serf", false, false]);
  deepEqual(await outcome("-access=group"), ["serf", true, true]);
  deepEqual(await outcome("-access=group"), ["serf", false, true]);
  deepEqual(await outcome("-cluster=cache"), ["serf@cache", true, true]);
  deepEqual(await outcome("-dir=/d", "-port=8000"), [undefined, true, true]);
});

Deno.test("init refuses a container bridge address that the agent would restore from its snapshot", async () => {
  const host = new Host(RENTED, { "/var/lib/serf/snapshot": "alive: web1 172.17.0.1:7946\n" });
  const labelled = { interfaceName: "eth0", label: "eth0:1", host: "10.0.0.5", prefixLength: 24 };
  const interfaces = [...host.interfaces(), labelled];
  host.interfaces = () => interfaces;
  await host.refuses(["-node=web1"], /172.17.0.1 is on docker0.* use -advertise=10.0.0.5/);
  match(await host.init("-node=web2"), /This host is 10.0.0.5/);
});

Deno.test("a new cluster restricts access, a joining host inherits the choice, and a repeated init changes nothing", async () => {
  const isRestricted = (host: Host) => host.files.stat("/etc/serf/access.json") !== undefined;
  for (const [flags, expected] of [[[], true], [["-access=open"], false]]) {
    const first = new Host(PRIVATE);
    const { secret } = JSON.parse(await first.init("-format=json", ...flags));
    match(await first.init(), /Nothing was changed/);
    const second = new Host({ eth0: "10.0.0.3/24" });
    await second.init(second.join(secret));
    deepEqual([isRestricted(first), isRestricted(second)], [expected, expected]);
  }
});

Deno.test("on Windows, a new cluster stays open with a warning, and a restricted one is refused with the way out", async () => {
  const windows = () => {
    const host = new Host({ eth0: "10.0.0.3/24" });
    return Object.assign(host, { runtime: { ...host.runtime, os: "windows" } });
  };
  const first = windows();
  await first.init("-dir=/d");
  match(first.errors, /^Warning: Any user on this host can deploy.* set 'rpc_auth'/m);
  const { secret } = JSON.parse(await new Host(PRIVATE).init("-format=json"));
  const second = windows();
  await second.refuses(["-dir=/d", second.join(secret)], /^This cluster restricts access.* Use -access=open/);
  await second.init("-dir=/d", second.join(secret), "-access=open");
});

Deno.test("init -print does not print the service's secret if SERF_TOKEN_DIR selects another stopped agent", async () => {
  const host = new Host(PRIVATE, { "/two/run/write/other": "", "/etc/serf/run/write/other": "" });
  const secret = decodeSecret(await host.init("-access=group"));
  const print = (directory) => {
    host.env = (name) => name === "SERF_TOKEN_DIR" ? directory : undefined;
    host.output = host.errors = "";
    return inTime(host, runCli(["init", "-print"], host));
  };
  equal(await print("/etc/serf/run"), 0);
  deepEqual(decodeSecret(host.output), secret);
  equal(await print("/two/run"), 1);
  match(host.output, /in \/two\/run is not running/);
});
