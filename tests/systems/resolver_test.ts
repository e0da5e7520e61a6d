/** The examples of docs/discovery.md for systemd, in a booted Debian. The service has all restrictions of its drop-in. */
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { equal, match } from "../support/assert.ts";
import { BootedDebian } from "../support/booted_debian.ts";
import { example } from "../support/discovery_examples.ts";
import { DEBIAN_ROOT } from "../support/foreign_system.ts";

const INSTALL = `set -e
  useradd --system _serf
  ln -s /shared/serf /usr/bin/serf
  mkdir -p /etc/serf /etc/systemd/system/serf.service.d /etc/systemd/resolved.conf.d
  cp /shared/serf.service /etc/systemd/system
  cp /shared/10-strict.conf /etc/systemd/system/serf.service.d
  cp /shared/resolved.conf /etc/systemd/resolved.conf.d/serf.conf
  ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf
  systemctl daemon-reload
  systemctl restart systemd-resolved`;

/** An interface with a DNS server, as DHCP would set it. That server is a second agent, with the domain `test`. */
const ADD_UPSTREAM = `set -e
  ip link add near type veth peer name far
  ip address add 192.168.7.1/24 dev near
  ip link set near up
  ip link set far up
  echo '{"dns_addr": "192.168.7.1:53", "dns_domain": "test"}' >/tmp/upstream.json
  systemd-run --quiet serf agent -node=other -bind=10.0.0.2 -rpc-addr=10.0.0.2:7373 -config-file=/tmp/upstream.json
  resolvectl dns near 192.168.7.1`;

Deno.test({
  name: "systemd-resolved forwards the domain to the service, and a drop-in lets the service use port 53",
  ignore: OURS === undefined || DEBIAN_ROOT === undefined,
  fn: async () => {
    const shared = await Deno.makeTempDir({ prefix: "serf-resolver-" });
    try {
      // The service runs as another user.
      await Deno.chmod(shared, 0o755);
      await Deno.copyFile(OURS!, `${shared}/serf`);
      await Deno.copyFile(`${ROOT}/packaging/serf.service`, `${shared}/serf.service`);
      await Deno.copyFile(`${ROOT}/packaging/serf.service.d/10-strict.conf`, `${shared}/10-strict.conf`);
      await Deno.writeTextFile(`${shared}/resolved.conf`, example("ini"));
      await Deno.writeTextFile(`${shared}/override.conf`, example("systemd"));
      await using debian = await BootedDebian.boot(DEBIAN_ROOT!, shared);
      try {
        await debian.run(INSTALL);
        await resolveForHost(debian);
        await usePort53(debian);
      } catch (error) {
        console.error((await debian.try("resolvectl; journalctl --no-pager | tail -n 60")).stdout);
        throw error;
      }
    } finally {
      await Deno.remove(shared, { recursive: true });
    }
  },
});

async function resolveForHost(debian: BootedDebian): Promise<void> {
  await configure(debian, "127.0.0.1:8600");
  await debian.run(`systemctl start serf && ${ADD_UPSTREAM}`);
  await untilResolved(debian, "web.service.serf", "10.0.0.1");
  await untilResolved(debian, "other.node.test", "10.0.0.2");
  match(await debian.run("resolvectl query --type=SRV _web._tcp.serf"), /SRV 1 1 8080 one\.node\.serf/);
  // Neither an answer nor a negative answer is cached.
  await debian.run("serf tags -delete web");
  equal((await debian.try("getent hosts web.service.serf")).code, 2);
  await debian.run("serf tags -set web=8080 && getent hosts web.service.serf");
}

async function usePort53(debian: BootedDebian): Promise<void> {
  await configure(debian, "10.0.0.1:53");
  equal((await debian.try("systemctl restart serf")).code, 1);
  await debian.run("cp /shared/override.conf /etc/systemd/system/serf.service.d && systemctl daemon-reload");
  await debian.run(
    "systemctl restart serf && rm /etc/resolv.conf && echo nameserver 10.0.0.1 >/etc/resolv.conf",
  );
  await untilResolved(debian, "web.service.serf", "10.0.0.1");
}

async function configure(debian: BootedDebian, dnsAddr: string): Promise<void> {
  const config = { node_name: "one", bind: "10.0.0.1", tags: { web: "8080" }, dns_addr: dnsAddr };
  await debian.run(`echo '${JSON.stringify(config)}' >/etc/serf/serf.json`);
}

async function untilResolved(debian: BootedDebian, name: string, address: string): Promise<void> {
  await eventually(`${name} is ${address}`, PATIENCE_MS, async () => {
    return (await debian.try(`getent hosts ${name}`)).stdout.startsWith(`${address} `);
  }, 300);
}
