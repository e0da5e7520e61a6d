/** A packet filter on one host of a network lab. It needs nftables in the kernel, and the programs `nft` and `ss`. */
import type { NetworkLab } from "./network_lab.ts";

/** The port of the gossip protocol, for both TCP and UDP. */
const PORT = 7946;
/** Selects the connections of the gossip protocol, in the syntax of the program `ss`. */
const IS_GOSSIP = `sport = :${PORT} or dport = :${PORT}`;
/** Address family and name of the table with our filter rules, for `nft`. */
const TABLE = "inet fault";

/** True if this machine has packet filters. If not, the tests that need packet filters are ignored. */
export const CAN_FILTER: boolean = canFilter();

function canFilter(): boolean {
  try {
    const args = ["-n", "/bin/sh", "-c", `PATH=/usr/sbin:/usr/bin:/sbin:/bin; nft add table ${TABLE}`];
    return new Deno.Command("/usr/bin/unshare", { args, stdout: "null", stderr: "null" }).outputSync()
      .success;
  } catch {
    return false;
  }
}

export class Firewall {
  private constructor(readonly lab: NetworkLab, readonly host: number) {}

  /**
   * Starts to reject TCP connections to port 7946 between `host` and all other hosts, in both directions. The resets
   * that {@linkcode resetStreams} sends are not rejected.
   */
  static rejectTcp(lab: NetworkLab, host: number): Promise<Firewall> {
    const rule = `tcp dport ${PORT} tcp flags & rst == 0 counter reject with tcp reset`;
    return Firewall.#create(lab, host, { input: rule, output: rule });
  }

  /** Starts to reject all packets that the hosts in `from` send to `host`, over TCP and UDP. */
  static rejectHosts(lab: NetworkLab, host: number, from: readonly number[]): Promise<Firewall> {
    const source = `ip saddr { ${from.map((one) => lab.addressOf(one)).join(", ")} }`;
    const rules = `${source} meta l4proto tcp counter reject with tcp reset; ${source} counter reject`;
    return Firewall.#create(lab, host, { input: rules });
  }

  /** Starts to treat `host` as if nothing listened on its port 7946. The connections that it opens still work. */
  static closePort(lab: NetworkLab, host: number): Promise<Firewall> {
    const rules = `tcp dport ${PORT} counter reject with tcp reset; udp dport ${PORT} counter drop`;
    return Firewall.#create(lab, host, { input: rules });
  }

  /**
   * Starts to drop packets.
   * @param matches selects incoming packets (`input`) and outgoing packets (`output`), in the syntax of `nft`. Example:
   *   `{ input: "udp dport 7946" }`.
   */
  static drop(lab: NetworkLab, host: number, matches: Record<string, string>): Promise<Firewall> {
    const rules = Object.entries(matches).map(([hook, match]) => [hook, `${match} counter drop`]);
    return Firewall.#create(lab, host, Object.fromEntries(rules));
  }

  static async #create(lab: NetworkLab, host: number, rules: Record<string, string>): Promise<Firewall> {
    const chains = Object.entries(rules).map(([hook, rule]) =>
      `chain ${hook} { type filter hook ${hook} priority 0; ${rule}; }\n`
    );
    await lab.run(host, `nft 'table ${TABLE} {\n${chains.join("")}}'`);
    return new Firewall(lab, host);
  }

  /** The number of packets that each rule has rejected. */
  async rejected(): Promise<number[]> {
    const rules = await this.lab.run(this.host, `nft list table ${TABLE}`);
    return [...rules.matchAll(/counter packets (\d+)/g)].map(([, count]) => Number(count));
  }

  /**
   * Resets the gossip connections between this host and `peers`, so that both ends receive an error.
   * @returns the number of these connections.
   */
  async resetStreams(peers: readonly number[]): Promise<number> {
    const isPeer = peers.map((peer) => `dst ${this.lab.addressOf(peer)}`).join(" or ");
    return countLines(
      await this.lab.run(this.host, `ss -KHtn state established '( ${IS_GOSSIP} ) and ( ${isPeer} )'`),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.lab.run(this.host, `nft delete table ${TABLE}`);
  }
}

/** The number of open connections from a host to the gossip ports of other hosts. */
export async function countOpened(lab: NetworkLab, host: number): Promise<number> {
  return countLines(await lab.run(host, `ss -Htn state established 'dport = :${PORT}'`));
}

function countLines(text: string): number {
  return text.split("\n").filter((line) => line !== "").length;
}
