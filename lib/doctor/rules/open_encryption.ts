/** Finds clusters that have an encryption key but still send or accept unencrypted traffic. */
import { encryptionOf } from "../../report/encryption.ts";
import type { Finding, Remark } from "../finding.ts";
import type { AgentReport } from "../../report/report.ts";
import type { ReportIndex } from "../report_index.ts";
import { listNames } from "../../base/human_text.ts";

export function openEncryption({ reports }: ReportIndex): Finding[] {
  // A cluster without any key is the operator's choice.
  if (reports.every(({ keys }) => keys.length === 0)) return [];
  const namesOf = (fits: (report: AgentReport) => boolean) =>
    reports.filter(fits).map(({ name }) => name).sort();
  const lax = reports.filter((report) => encryptionOf(report) === "not_enforced");
  const keyless = namesOf(({ keys }) => keys.length === 0);
  const sending = namesOf((report) => lax.includes(report) && report.encryption!.sendsUnencrypted);
  const accepting = namesOf((report) => lax.includes(report) && report.encryption!.acceptsUnencrypted);
  const members = [...keyless, ...lax.map(({ name }) => name)].sort();
  if (members.length === 0) return [];
  const effects = [
    ...keyless.length + sending.length > 0 ? ["gossip is sent unencrypted"] : [],
    ...keyless.length + accepting.length > 0 ? ["messages from hosts without the key are accepted"] : [],
  ];
  const faults = [
    [
      keyless,
      "There is no key",
      "install the key with both `encrypt_verify_*` options set to false, and restart",
    ],
    [sending, "encrypt_verify_outgoing is false", "remove `encrypt_verify_outgoing`, and reload"],
    [accepting, "encrypt_verify_incoming is false", "remove `encrypt_verify_incoming`, and reload"],
  ] as const;
  const present = faults.filter(([names]) => names.length > 0);
  const steps = present.map(([, , step]) => step);
  return [{
    code: "encryption-not-enforced",
    severity: "warning",
    text: `Encryption is not enforced on ${listNames(members)}: ${effects.join(", and ")}.`,
    evidence: present.map(([names, fault]) => `${fault} on ${listNames(names)}.`),
    advice: `Finish enabling encryption. Complete each step on all members before you begin the next: ${
      steps.join("; ")
    }.`,
    members,
  }];
}

/** Finds agents whose key any user on the host can read. That is the default, so it is only a remark. */
export function readableKeys({ reports }: ReportIndex): Remark[] {
  const members = reports.filter(({ isKeyReadable }) => isKeyReadable).map(({ name }) => name).sort();
  if (members.length === 0) return [];
  const text = `Any user on ${listNames(members)} can read the cluster's key and deploy. ` +
    "To restrict access, run 'sudo serf init -access=group' there, and restart the agent.";
  return [{ code: "key-readable", text, members }];
}
