/** Determines from an agent's report whether the agent uses and enforces encryption. */
import type { AgentReport } from "./report.ts";

/**
 * - `none`: the agent has no key.
 * - `not_enforced`: it has a key, but accepts or sends unencrypted messages.
 * - `enforced`: it accepts and sends only encrypted messages.
 * - `unknown`: it has a key, but its version does not report whether it enforces encryption.
 */
export type EncryptionState = "none" | "not_enforced" | "enforced" | "unknown";

export function encryptionOf(
  { keys, encryption }: Pick<AgentReport, "keys" | "encryption">,
): EncryptionState {
  if (keys.length === 0) return "none";
  if (encryption === undefined) return "unknown";
  return encryption.acceptsUnencrypted || encryption.sendsUnencrypted ? "not_enforced" : "enforced";
}
