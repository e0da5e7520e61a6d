/**
 * Summarizes which encryption keys the cluster is using, without revealing the keys themselves. Used by the HTTP API.
 */
import { keyFingerprint } from "../agent/diagnosis/key_fingerprint.ts";
import { decodeGoBase64 } from "../base/go_base64.ts";
import type { AgentReport } from "../report/report.ts";
import type { KeyRequestResult } from "../rpc/key_result.ts";
import type { KeyUse } from "./cluster_source.ts";

/**
 * Describes which keys are in use. Replaces each key by its fingerprint, so that the keys stay secret.
 * @param report a report of the answering agent. If it has no keys, the cluster is not encrypted.
 * @param list asks all members for their keys. The result maps each base64 key to the number of members that have it.
 */
export async function keyUse(
  { keys: [primary] }: AgentReport,
  list: () => Promise<Pick<KeyRequestResult, "keys" | "nodeCount">>,
): Promise<KeyUse> {
  if (primary === undefined) return { keys: [], members: 0 };
  const { keys, nodeCount } = await list();
  return {
    keys: Array.from(keys, ([key, members]) => {
      const fingerprint = keyFingerprint(decodeGoBase64(key));
      return { fingerprint, members, isPrimary: fingerprint === primary };
    }),
    members: nodeCount,
  };
}
