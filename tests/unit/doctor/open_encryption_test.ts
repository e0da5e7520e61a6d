/** A change to encryption that was not finished. */
import { decodeReport, encodeReport } from "../../../lib/agent/diagnosis/report_exchange.ts";
import { summaryOf } from "../../../lib/cli/diagnostics/status_text.ts";
import { diagnose } from "../../../lib/doctor/diagnose.ts";
import type { AgentReport } from "../../../lib/report/report.ts";
import { reportMetrics } from "../../../lib/http/report_metrics.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { factsOf } from "./fake_network.ts";
import { fakeReport } from "../../support/fakes/reports.ts";

type Part = Partial<AgentReport>;

const withKey = (acceptsUnencrypted: boolean, sendsUnencrypted: boolean): Part => ({
  keys: ["1"],
  encryption: { acceptsUnencrypted, sendsUnencrypted },
});
/** The steps of access.md, "Encrypt a running cluster". */
const NO_KEY: Part = {};
const STEP_1 = withKey(true, true);
const STEP_2 = withKey(true, false);
const STEP_3 = withKey(false, false);
/** An agent of a version without the field `encryption`. */
const FOREIGN: Part = { keys: ["1"] };

function findingsOf(a: Part, b: Part, c: Part) {
  return diagnose(factsOf("abc", "a", { reports: { a, b, c } }));
}

Deno.test("diagnose() names the members that do not enforce encryption, and the steps that remain", () => {
  const [finding, ...others] = findingsOf(STEP_2, STEP_1, STEP_2);
  deepEqual(others, []);
  deepEqual([finding!.code, finding!.severity], ["encryption-not-enforced", "warning"]);
  deepEqual(finding!.evidence, [
    "encrypt_verify_outgoing is false on b.",
    "encrypt_verify_incoming is false on a, b and c.",
  ]);
  match(finding!.text, /on a, b and c: gossip is sent unencrypted, and /);
  match(finding!.advice, /outgoing.*incoming/);

  const [last] = findingsOf(STEP_3, STEP_3, STEP_2);
  equal(last!.text, "Encryption is not enforced on c: messages from hosts without the key are accepted.");
  ok(!last!.advice.includes("outgoing"));
  const [first] = findingsOf(NO_KEY, STEP_1, NO_KEY);
  deepEqual([first!.members, first!.evidence[0]], [["a", "b", "c"], "There is no key on a and c."]);
});

Deno.test("diagnose() does not warn of a cluster without a key, or with enforced encryption", () => {
  for (const part of [NO_KEY, STEP_3]) deepEqual(findingsOf(part, part, part), []);
});

Deno.test("the doctor, summary and metrics make no claim about whether HashiCorp's agent enforces encryption", () => {
  const foreign = decodeReport(encodeReport(fakeReport("b", FOREIGN)))!;
  deepEqual(findingsOf(STEP_3, foreign, STEP_3), []);
  deepEqual(findingsOf(STEP_2, foreign, STEP_3)[0]!.members, ["a"]);
  match(summaryOf(foreign), /has a key, but does not report whether/);
  ok(!reportMetrics(foreign, true).includes("serf_encryption{"));
});

Deno.test("the summary and the metric tell whether encryption is enforced", () => {
  const cases = [
    [NO_KEY, ". Not encrypted.", "none"],
    [STEP_1, ". Encryption is not enforced.", "not_enforced"],
    [STEP_2, ". Encryption is not enforced.", "not_enforced"],
    [withKey(false, true), ". Encryption is not enforced.", "not_enforced"],
    [STEP_3, ". Encrypted.", "enforced"],
  ] as const;
  for (const [part, text, state] of cases) {
    const report = fakeReport("a", part);
    ok(summaryOf(report).includes(text), summaryOf(report));
    deepEqual(reportMetrics(report, true).match(/^serf_encryption.* 1$/gm), [
      `serf_encryption{state="${state}"} 1`,
    ]);
  }
});
