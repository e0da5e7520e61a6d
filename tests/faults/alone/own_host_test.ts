/**
 * In a pair of agents, pings cannot tell which end is at fault. The doctor must name the right host, and the right fix.
 * That needs the other agent's report within a few seconds, so this file runs alone.
 */
import { eventually, PATIENCE_MS } from "../../lab/agents.ts";
import { OURS } from "../../lab/binaries.ts";
import { CAN_FILTER } from "../../lab/network/firewall.ts";
import { equal, match } from "../../support/assert.ts";
import { HostPair, KEY_FLAGS } from "../../support/host_pair.ts";

const ignore = OURS === undefined || !CAN_FILTER;
const UDP = "udp-outbound-blocked one";
const TCP = "tcp-outbound-blocked one";
const FIREWALLS = [
  ["udp dport 7946 drop", [UDP]],
  ["th dport 7946 drop", [UDP, TCP]],
  ["tcp dport 7946 reject with tcp reset; udp dport 7946 reject", [UDP, TCP]],
] as const;

for (const [kind, key] of Object.entries(KEY_FLAGS)) {
  for (const [rules, expected] of FIREWALLS) {
    const name = `${kind}, the log and the doctor name the host whose firewall has the rule '${rules}'`;
    Deno.test({ name, ignore }, async () => {
      await using pair = await HostPair.create();
      await pair.start("one", [OURS!], key);
      await pair.start("two", [OURS!], [...key, "-join=10.7.0.1"]);
      await pair.filterOutput("one", rules);
      // Without a connection, `one` knows that its peer is running only if a ping arrives during the diagnosis.
      const [finding] = await pair.finds("one", [UDP], expected[1]);
      match(finding!.text, /^one .* cannot send UDP packets to two: its own firewall refuses them/);
      await pair.finds("two", expected);
      const lines = pair.agents.get("one")!.stdout.match(/Failed to send UDP.*/g) ?? [];
      equal(lines.length, 1, lines.join("\n"));
      match(lines[0]!, /write udp 10\.7\.0\.2:7946: sendto: operation not permitted\. .* firewall$/);
    });
  }

  const name = `${kind}, the doctor advises a restart when the host name in advertise has a new address`;
  Deno.test({ name, ignore }, async () => {
    await using pair = await HostPair.create();
    const hosts = await Deno.makeTempFile({ prefix: "serf-hosts-" });
    const script = `mount --bind ${hosts} /etc/hosts && exec "$0" "$@"`;
    const startOne = () =>
      pair.start("one", ["unshare", "--mount", "sh", "-c", script, OURS!], [
        ...key,
        "-advertise=one.test",
        "-join=10.7.0.2",
      ]);
    try {
      await Deno.writeTextFile(hosts, "10.7.0.1 one.test\n");
      await pair.start("two", [OURS!], key);
      await startOne();
      await Deno.writeTextFile(hosts, "10.7.0.9 one.test\n");
      await pair.run("one", "ip address flush dev eth0; ip address add 10.7.0.9/24 dev eth0");
      await eventually("two gets packets from the new address", PATIENCE_MS, async () => {
        return (await pair.run("two", `${OURS} status || true`)).includes("10.7.0.9");
      }, 500);
      const [own] = await pair.finds("one", ["address-unreachable one"]);
      match(own!.advice, /^Make sure that one\.test resolves to 10\.7\.0\.9, and restart the agent on one\./);
      const [other] = await pair.finds("two", ["address-unreachable one"]);
      match(
        other!.advice,
        /^If 'advertise' on one is a host name that now resolves to 10\.7\.0\.9, just restart/,
      );

      await startOne();
      await eventually("one is alive at its new address", 4 * PATIENCE_MS, async () => {
        return /^one +10\.7\.0\.9:7946 +alive/m.test(await pair.run("two", `${OURS} members`));
      }, 500);
    } finally {
      await Deno.remove(hosts);
    }
  });
}
