/** Merges remarks (informational messages from `serf doctor`) that say the same thing about different hosts. */
import type { Remark } from "./finding.ts";
import { listNames } from "../base/human_text.ts";

/** Maximum number of remarks per code. */
const REMARKS_MAX = 16;

/** Something to say about one host. */
export interface HostRemark {
  readonly member: string;
  /** @param hosts a human-readable list of all hosts that share the remark. */
  readonly text: (hosts: string) => string;
}

/** Hosts with the same text share a remark. */
export function sharedRemarks(code: Remark["code"], remarks: readonly HostRemark[]): Remark[] {
  return Array.from(Map.groupBy(remarks, ({ text }) => text("")).values(), (same) => {
    const members = [...new Set(same.map(({ member }) => member))].sort();
    return { code, text: same[0]!.text(listNames(members)), members };
  }).slice(0, REMARKS_MAX);
}
