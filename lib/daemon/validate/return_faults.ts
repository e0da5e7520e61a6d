/** Detects settings that are valid but would prevent a running agent from rejoining its cluster after a restart. */
import { isWildcard, resolveHostPort } from "../../agent/config/address_choice.ts";
import type { AgentSettings } from "../../agent/config/agent_config.ts";
import { keyFingerprint } from "../../agent/diagnosis/key_fingerprint.ts";
import { encodeRequest } from "../../agent/diagnosis/report_exchange.ts";
import { resolveJoinAddress } from "../../agent/resolver.ts";
import { type Address, parseIp, sameIp } from "../../base/address.ts";
import { attempt } from "../../base/attempt.ts";
import { isInNetworks, parseNetwork } from "../../base/ip_network.ts";
import { isLoopback } from "../../base/special_addresses.ts";
import type { StartFault } from "../../agent/diagnosis/inquiries.ts";
import type { Platform } from "../../platform/platform.ts";
import type { Serf } from "../../serf/serf.ts";
import { unixPath } from "../../base/host_port.ts";

/** How long a `start_join` address has to respond. A diagnosis collects the result after 1.8 s. */
const JOIN_MS = 1_500;
/** If there are more addresses than this, at least one is assumed to work. */
const JOINS_MAX = 8;
/** A member that is away for longer is not merely rebooting. */
const REBOOT_MS = 600_000;

const ONLY_BRIDGED: StartFault = {
  kind: "key",
  text:
    "its configuration has an old key, and the copy of the current key is lost with the snapshot, or in a downgrade",
  isBridged: true,
};

interface Restart {
  readonly serf: Serf;
  readonly atStart: AgentSettings;
  readonly next: AgentSettings;
  /** The fingerprints of the configured keys, the primary key first. */
  readonly keys: readonly string[];
  /** The fingerprints after the restart. They differ from {@linkcode keys} if `SNAPSHOT.keys` applies. */
  readonly restoredKeys: readonly string[];
}

/** How an agent encrypts. */
interface Cipher {
  readonly keys: readonly string[];
  readonly verifyIncoming: boolean;
  readonly verifyOutgoing: boolean;
}

export async function findReturnFault(restart: Restart, platform: Platform): Promise<StartFault | undefined> {
  const { serf, atStart, next } = restart;
  // If the agent is alone, a changed key or label is probably the fix.
  if (serf.memberlist.aliveCount > 1) {
    if (!hasFittingKey(restart, restart.restoredKeys)) {
      return { kind: "key", text: "its configured key or encryption options do not match the cluster's" };
    }
    if (next.label !== atStart.label) {
      return { kind: "label", text: "its configured label differs from the cluster's" };
    }
  }
  const text = findExclusion(restart) ?? await findAddressFault(restart, platform) ??
    await findJoinFault(restart, platform);
  if (text !== undefined) return { kind: "address", text };
  return serf.memberlist.aliveCount > 1 && !hasFittingKey(restart, restart.keys) ? ONLY_BRIDGED : undefined;
}

/** Assumes that the other members have the same encryption settings as the running agent. */
function hasFittingKey(
  { serf: { memberlist: { keyring } }, next }: Restart,
  keys: readonly string[],
): boolean {
  const { verifyIncoming = true, verifyOutgoing = true } = keyring ?? {};
  const now = { keys: keyring?.list().map(keyFingerprint) ?? [], verifyIncoming, verifyOutgoing };
  const then = {
    keys,
    verifyIncoming: next.encryptVerifyIncoming,
    verifyOutgoing: next.encryptVerifyOutgoing,
  };
  return JSON.stringify(now) === JSON.stringify(then) || understands(now, then) && understands(then, now);
}

function understands(receiver: Cipher, { keys: [primary], verifyOutgoing }: Cipher): boolean {
  if (primary !== undefined && verifyOutgoing) return receiver.keys.includes(primary);
  return receiver.keys.length === 0 || !receiver.verifyIncoming;
}

function findExclusion({ serf, next }: Restart): string | undefined {
  const { memberlist } = serf;
  const others = serf.members().filter(({ name }) =>
    name !== memberlist.local.name && memberlist.liveNode(name)
  );
  if (others.some(({ name }) => name === next.nodeName)) {
    return "another member is already using its node_name";
  }
  const networks = next.allowedNetworks.map((text) => parseNetwork(text)!);
  const isAllowed = (ip: Uint8Array) => isInNetworks(networks, ip) || sameIp(ip, memberlist.local.ip);
  const refusesAll = networks.length > 0 && others.length > 0 && !others.some(({ ip }) => isAllowed(ip));
  return refusesAll ? "its allowed_networks exclude all other members" : undefined;
}

/** Checks only the addresses that changed since startup. The others are known to work. */
async function findAddressFault(
  { serf: { memberlist }, atStart, next }: Restart,
  platform: Platform,
): Promise<string | undefined> {
  const own = attempt(() => platform.interfaces().flatMap(({ host }) => parseIp(host) ?? []));
  for (const option of ["bind", "advertise", "rpcAddr", "httpAddr", "dnsAddr"] as const) {
    if (next[option] === atStart[option] || unixPath(next[option]) !== undefined) continue;
    const { host } = await resolveHostPort(next[option], platform).catch(() => ({ host: "" }));
    const ip = parseIp(host);
    if (ip === undefined || isWildcard(host)) continue;
    if (isLoopback(ip)) {
      const isGossip = option === "bind" || option === "advertise";
      if (isGossip && memberlist.aliveCount > 1 && !isLoopback(memberlist.local.ip)) {
        return `${option} is a loopback address, which other hosts cannot reach`;
      }
    } else if (option !== "advertise" && own?.some((each) => sameIp(each, ip)) === false) {
      return `${option.replace("Addr", "_addr")} is not one of its host's addresses`;
    }
  }
  return undefined;
}

/** An agent exits if all `start_join` addresses fail. Assumes that DNS errors and recent member failures are temporary. */
async function findJoinFault(
  { serf, next: { startJoin } }: Restart,
  platform: Platform,
): Promise<string | undefined> {
  if (startJoin.length === 0 || startJoin.length > JOINS_MAX) return undefined;
  const options = { defaultPort: serf.memberlist.local.port, family: undefined };
  const found = await Promise.all(startJoin.map((text) => resolveJoinAddress(text, options, platform))).catch(
    () => [],
  );
  const addresses = found.flat();
  const expected = serf.members().filter(({ name, goneMs }) =>
    serf.memberlist.liveNode(name) || platform.clock.nowMs() - goneMs < REBOOT_MS
  );
  const isListed = expected.some(({ address }) => addresses.some((each) => each.equals(address)));
  if (isListed || addresses.length === 0 || addresses.length > JOINS_MAX) return undefined;
  const answers = (address: Address) =>
    new Promise<boolean>((resolve) => {
      serf.memberlist.ask({ name: "", address }, encodeRequest([]), JOIN_MS, (error) =>
        resolve(error === undefined));
    });
  if ((await Promise.all(addresses.map(answers))).includes(true)) return undefined;
  return "no agent is responding at any start_join or -join address";
}
