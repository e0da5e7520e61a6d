/** The secrets of an example deployment. */
import type { SecretGroup } from "../../../lib/report/secrets.ts";

/** Three hosts share a `.env`, which one has missed and one waits for. @param count hosts with their own certificate. */
export function exampleSecrets(count: number): SecretGroup[] {
  const sent = (to: string, ageMs: number) => ({ to, by: "alice", from: "lb-1", ageMs });
  const group = sent("-tag 'region=^(eu|uk)$'", 300_000);
  return [
    ...Array.from({ length: count }, (_, index): SecretGroup => {
      const member = `web-${index + 1}`;
      return {
        file: "key.pem",
        state: "current",
        members: [member],
        sent: sent(member, (index + 1) * 3_600_000),
      };
    }),
    { file: ".env", state: "current", members: ["web-1"], sent: group },
    { file: ".env", state: "missed", members: ["web-2"], sent: group },
    { file: ".env", state: "waiting", members: ["web-3"] },
  ];
}
