/** The options for mDNS. mdns_long_test.ts has the discovery itself, whose agents wait only 3 s for answers. */
import { equal } from "../support/assert.ts";
import { runCommand } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";

Deno.test({
  name: "mDNS: an agent with invalid mDNS options exits and gives the reason in one line",
  ignore: OURS === undefined,
  fn: async () => {
    const cases: [args: string[], line: string][] = [
      [["-mdns-iface=lo"], "mDNS interface specified without enabling mDNS discovery"],
      [
        ["-discover=c", "-mdns-iface=nope0"],
        "Invalid mDNS network interface: route ip+net: no such network interface",
      ],
      [
        ["-discover=c", "-mdns-disable-ipv4", "-mdns-disable-ipv6"],
        "Invalid mDNS configuration: both IPv4 and IPv6 are disabled",
      ],
      [
        [`-discover=${"x".repeat(70)}`],
        `Error starting mDNS listener: the cluster name does not fit in a DNS name: ${"x".repeat(70)}`,
      ],
    ];
    for (const [args, line] of cases) {
      const { code, stdout } = await runCommand(OURS!, ["agent", "-bind=127.0.106.9:0", ...args]);
      equal(code, 1, line);
      equal(stdout.trim().split("\n").at(-1), `==> ${line}`);
    }
  },
});
