/** What a new host needs to join a cluster. `serf init` passes it from host to host as one secret. */
import type { Address } from "../base/address.ts";
import { encodeBase64 } from "../base/go_base64.ts";
import { lacksPort } from "../base/host_port.ts";
import { FLAG, listOf, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";
import { MemberStatus } from "../serf/members/member.ts";
import type { Serf } from "../serf/serf.ts";
import { DEFAULT_PORT } from "./config/address_choice.ts";
import type { AgentConfig } from "./config/agent_config.ts";
import { literalJoinAddress, SRV_NAME } from "./resolver.ts";

/** With more addresses, the secret would be hard to paste. A host needs only one that answers. */
const ADDRESSES_MAX = 3;

export const INVITATION = objectOf({
  /** The primary key, in base64. */
  key: TEXT,
  profile: TEXT,
  /** "" for none. */
  label: TEXT,
  /** DNS names, and the addresses of members. */
  addresses: listOf(TEXT),
  /** True if the new host gets `token_dir`, as with `serf init -access=group`. */
  isRestricted: FLAG,
  /** The name of the cluster. The default cluster has none. */
  cluster: TEXT,
  /** The gossip port for the new host. The default cluster has none if it is the default port. */
  port: NUMBER,
}, ["isRestricted", "cluster", "port"]);
export type Invitation = Of<typeof INVITATION>;

type InvitingConfig = Pick<AgentConfig, "profile" | "label" | "tokenDir" | "cluster" | "bind" | "retryJoin">;

/**
 * Returns the present key, and the addresses of this member and of other live ones.
 * @throws {Error} if a host with the key could not join.
 */
export function invitationOf(
  serf: Pick<Serf, "memberlist" | "members">,
  config: InvitingConfig,
): Invitation {
  const { keyring, local } = serf.memberlist;
  if (keyring === undefined) {
    throw new Error(
      "the agent runs without a key. Run this command on a member of the cluster. For a new cluster, run 'serf init', and restart the agent",
    );
  }
  if (!keyring.isStrict) {
    throw new Error("the agent does not enforce encryption yet. Finish the change to encryption first");
  }
  const alive = serf.members().filter(({ status }) => status === MemberStatus.alive);
  return invitationTo(keyring.primary, [local, ...alive].map(({ address }) => address), config);
}

/**
 * The DNS names in `retry_join` come first, because they outlast the members. Its addresses are left out: most come from an
 * earlier secret.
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
    // With the port 0, the system chooses one.
    ...port !== DEFAULT_PORT && port !== 0 && { port },
  };
}

/**
 * Adds the port to the addresses that have none, because an agent would take its own.
 * @param ownPort that of the agent that is to join.
 */
export function withPort(addresses: readonly string[], port: number, ownPort = DEFAULT_PORT): string[] {
  return addresses.map((text) =>
    port !== ownPort && lacksPort(text) && !SRV_NAME.test(text) ? `${text}:${port}` : text
  );
}

/** Puts further addresses before those of an invitation. */
export function withAddresses(invitation: Invitation, more: readonly string[]): Invitation {
  const { addresses } = invitation;
  const inviter = addresses.map((text) => literalJoinAddress(text, DEFAULT_PORT)).find(Boolean);
  const port = invitation.port ?? inviter?.port ?? DEFAULT_PORT;
  return { ...invitation, addresses: [...new Set([...withPort(more, port), ...addresses])] };
}
