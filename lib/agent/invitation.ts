/**
 * An invitation contains everything a new host needs to join a cluster. `serf init` encodes it as a join secret, a
 * string that the user copies to the new host.
 */
import type { Address } from "../base/address.ts";
import { encodeBase64 } from "../base/base64.ts";
import { lacksPort } from "../base/host_port.ts";
import { FLAG, listOf, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";
import { MemberStatus } from "../serf/members/member.ts";
import type { Serf } from "../serf/serf.ts";
import { DEFAULT_PORT } from "./config/address_choice.ts";
import type { AgentConfig } from "./config/agent_config.ts";
import { literalJoinAddress, SRV_NAME } from "./resolver.ts";

/**
 * Maximum number of member addresses in an invitation. The same limit applies separately to DNS names. This keeps the
 * join secret short enough to paste, and a new host needs only one working address.
 */
const ADDRESSES_MAX = 3;

export const INVITATION = objectOf({
  /** The primary key, in base64. */
  key: TEXT,
  profile: TEXT,
  /** The cluster's packet label, or "" if there is none. */
  label: TEXT,
  /** DNS names and member addresses to join. */
  addresses: listOf(TEXT),
  /** True if the new host should set `token_dir`, as the first host does by default. */
  isRestricted: FLAG,
  /** The cluster name. Omitted for the default cluster. */
  cluster: TEXT,
  /** The gossip port for the new host. Omitted if the cluster is unnamed and uses the default port. */
  port: NUMBER,
}, ["isRestricted", "cluster", "port"]);
export type Invitation = Of<typeof INVITATION>;

type InvitingConfig = Pick<AgentConfig, "profile" | "label" | "tokenDir" | "cluster" | "bind" | "retryJoin">;

/**
 * Creates an invitation with the current primary key and the addresses of live members, including this one.
 * @throws {Error} if encryption is off or not yet enforced. An invited host would be unable to join such a cluster.
 */
export function invitationOf(
  serf: Pick<Serf, "memberlist" | "members">,
  config: InvitingConfig,
): Invitation {
  const { keyring, local } = serf.memberlist;
  if (keyring === undefined) {
    throw new Error(
      "the agent is running without an encryption key. Run this command on a member of the cluster. For a new cluster, run 'serf init', and restart the agent",
    );
  }
  if (!keyring.isStrict) {
    throw new Error("the agent does not enforce encryption yet. Finish enabling encryption first");
  }
  const alive = serf.members().filter(({ status }) => status === MemberStatus.alive);
  return invitationTo(keyring.primary, [local, ...alive].map(({ address }) => address), config);
}

/**
 * Builds an invitation. DNS names from `retry_join` are listed first, because they stay valid as members come and go.
 * IP addresses from `retry_join` are omitted, because they are usually leftovers from an earlier invitation.
 */
export function invitationTo(
  key: Uint8Array,
  members: readonly Address[],
  { profile, label, tokenDir, cluster, bind: { port }, retryJoin }: InvitingConfig,
): Invitation {
  const names = retryJoin.filter((text) => literalJoinAddress(text, port) === undefined);
  const first = (texts: readonly string[]) => [...new Set(texts)].slice(0, ADDRESSES_MAX);
  return {
    key: encodeBase64(key),
    profile,
    label,
    addresses: [...first(withPort(names, port)), ...first(members.map(String))],
    ...tokenDir !== "" && { isRestricted: true },
    ...cluster !== "" && { cluster, port },
    // Port 0 means that the OS picks the port, so don't pass it on.
    ...port !== DEFAULT_PORT && port !== 0 && { port },
  };
}

/**
 * Appends `port` to addresses that don't specify a port. This is necessary because the joining agent would use its own
 * gossip port for those addresses.
 * @param ownPort the joining agent's gossip port.
 */
export function withPort(addresses: readonly string[], port: number, ownPort = DEFAULT_PORT): string[] {
  return addresses.map((text) =>
    port !== ownPort && lacksPort(text) && !SRV_NAME.test(text) ? `${text}:${port}` : text
  );
}

/** Returns a copy of the invitation with extra addresses prepended. */
export function withAddresses(invitation: Invitation, more: readonly string[]): Invitation {
  const { addresses } = invitation;
  const inviter = addresses.map((text) => literalJoinAddress(text, DEFAULT_PORT)).find(Boolean);
  const port = invitation.port ?? inviter?.port ?? DEFAULT_PORT;
  return { ...invitation, addresses: [...new Set([...withPort(more, port), ...addresses])] };
}
