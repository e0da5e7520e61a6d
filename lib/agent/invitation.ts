/** What a new host needs to join a cluster. `serf init` passes it from host to host as one secret. */
import { encodeBase64 } from "../base/go_base64.ts";
import { FLAG, listOf, objectOf, type Of, TEXT } from "../base/schema.ts";
import { MemberStatus } from "../serf/members/member.ts";
import type { Serf } from "../serf/serf.ts";
import type { AgentConfig } from "./config/agent_config.ts";

/** With more addresses, the secret would be hard to paste. A host needs only one that answers. */
const ADDRESSES_MAX = 3;

export const INVITATION = objectOf({
  /** The primary key, in base64. */
  key: TEXT,
  profile: TEXT,
  /** "" for none. */
  label: TEXT,
  /** Those of members, each with its port. */
  addresses: listOf(TEXT),
  /** True if the new host gets `token_dir`, as with `serf init -access=group`. */
  isRestricted: FLAG,
}, ["isRestricted"]);
export type Invitation = Of<typeof INVITATION>;

/**
 * Returns the present key, and the addresses of this member and of other live ones.
 * @throws {Error} if a host with the key could not join.
 */
export function invitationOf(
  serf: Pick<Serf, "memberlist" | "members">,
  { profile, label, tokenDir }: Pick<AgentConfig, "profile" | "label" | "tokenDir">,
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
  const addresses = new Set([local, ...alive].map(({ address }) => String(address)));
  return {
    key: encodeBase64(keyring.primary),
    profile,
    label,
    addresses: [...addresses].slice(0, ADDRESSES_MAX),
    ...tokenDir !== "" && { isRestricted: true },
  };
}
