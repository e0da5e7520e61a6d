/** The DNS server of a real agent, asked by `dig` (Debian's package bind9-dnsutils). */
import { commandAt, eventually, PATIENCE_MS, runCommand, withAgents } from "../lab/agents.ts";
import { existing, OURS } from "../lab/binaries.ts";
import { equal, match } from "../support/assert.ts";

const DIG = existing("/usr/bin/dig");
const ALICE = "127.0.74.11";
const BOB = "127.0.74.12";

async function dig(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runCommand(DIG!, [
    "-r",
    "+timeout=60",
    `@${ALICE}`,
    "-p",
    "8600",
    ...args,
  ]);
  equal(code, 0, stdout + stderr);
  return stdout;
}

function test(name: string, run: (ours: string, file: string) => Promise<void>): void {
  Deno.test({
    name,
    ignore: OURS === undefined || DIG === undefined,
    fn: async () => {
      const file = await Deno.makeTempFile({ suffix: ".json" });
      await run(OURS!, file).finally(() => Deno.remove(file));
    },
  });
}

test(
  "e2e: dns: an agent answers over UDP and TCP, tracks membership, applies reloads, and exports metrics",
  (binary, file) =>
    withAgents(async (start) => {
      await Deno.writeTextFile(file, "{}");
      const args = [`-dns-addr=${ALICE}:8600`, `-http-addr=${ALICE}:7380`, `-config-file=${file}`];
      const alice = await start({ binary, name: "alice", host: ALICE, args });
      match(alice.output, new RegExp(`DNS addr: '${ALICE}:8600'\n`));
      const bob = await start({
        binary,
        name: "Bob.example",
        host: BOB,
        args: [`-join=${ALICE}`, "-tag=web=8080"],
      });
      await eventually(
        "bob is known",
        PATIENCE_MS,
        async () => await dig("+short", "web.service.serf") === `${BOB}\n`,
      );
      for (const transport of ["+noedns", "+tcp", "+dnssec"]) {
        const reply = await dig(transport, "_WEB._tcp.serf", "SRV");
        match(reply, /flags: qr aa rd; QUERY: 1, ANSWER: 1,/);
        match(reply, /^_WEB._tcp.serf.\s+0\s+IN\s+SRV\s+1 1 8080 bob.example.node.serf.$/m);
        match(reply, new RegExp(`^bob.example.node.serf.\\s+0\\s+IN\\s+A\\s+${BOB}$`, "m"));
      }
      match(await dig("example.com"), /status: REFUSED/);

      await Deno.writeTextFile(file, '{"dns_domain": "a..b"}');
      match(
        (await runCommand(binary, ["reload", `-rpc-addr=${alice.rpc}`])).stdout,
        /Invalid dns_domain: 'a..b'/,
      );
      await Deno.writeTextFile(file, '{"dns_domain": "Cluster.Test.", "dns_ttl": "5s"}');
      await commandAt(binary, alice, "reload");
      match(await dig("web.service.cluster.test"), new RegExp(`\\s5\\s+IN\\s+A\\s+${BOB}$`, "m"));

      await bob.kill();
      await eventually(
        "bob is gone",
        PATIENCE_MS,
        async () => (await dig("web.service.cluster.test")).includes("NXDOMAIN"),
      );
      const metrics = await (await fetch(`http://${ALICE}:7380/metrics`)).text();
      match(metrics, /^serf_dns_replies_total\{code="REFUSED"\} 1$/m);
      match(metrics, /^serf_dns_dropped_total\{reason="network"\} 0$/m);
      using _idle = await Deno.connect({ hostname: ALICE, port: 8600 });
      equal(await alice.signal("SIGINT"), 0);
    }),
);

test(
  "e2e: dns: an agent does not start if the DNS port is in use, and serf validate reports invalid options",
  async (binary, file) => {
    using _taken = Deno.listen({ hostname: ALICE, port: 8600 });
    const agent = await runCommand(binary, [
      "agent",
      `-bind=${ALICE}`,
      `-rpc-addr=${ALICE}:7373`,
      `-dns-addr=${ALICE}:8600`,
    ]);
    equal(agent.code, 1);
    match(
      agent.stdout,
      /Error starting DNS listener: listen tcp 127.0.74.11:8600: bind: address already in use/,
    );
    const validate = async (config: object) => {
      await Deno.writeTextFile(file, JSON.stringify(config, null, 1));
      const { code, stdout, stderr } = await runCommand(binary, ["validate", `-config-file=${file}`]);
      return `${code} ${stdout}${stderr}`;
    };
    const faults = await validate({ dns_addr: "127.0.0.1", dns_domain: "my cluster", dns_ttl: "500ms" });
    match(faults, /^1 .*:2: dns_addr: Invalid DNS address: .*missing port/);
    match(faults, /:3: dns_domain: Invalid dns_domain: 'my cluster'. Use a name such as/);
    match(faults, /:4: dns_ttl: Invalid dns_ttl: 500ms. Use 1s to 1h/);
    match(
      await validate({ dns_addr: "0.0.0.0:53", rpc_auth: "" }),
      /^0 .*warning: dns_addr: DNS does not use tokens/,
    );
    match(
      await validate({ dns_addr: "0.0.0.0:53", allowed_networks: ["127.0.0.0/8"] }),
      /^0 (?![^]*warning)/,
    );
  },
);
