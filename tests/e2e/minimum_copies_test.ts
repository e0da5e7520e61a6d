/** Evaluates the alert in docs/monitoring.md for a minimum number of copies, with `promtool`. */
import { runCommand } from "../lab/agents.ts";
import { existing } from "../lab/binaries.ts";
import { equal } from "../support/assert.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";

const PROMTOOL = existing("/usr/bin/promtool");
/** The passing copies in each minute, and whether the alert fires after 20 minutes. */
const CASES = [["2x20", false], ["2x10 1x9", false], ["2 1x19", true], ["2 stale", true]];

Deno.test(
  { name: "the alert for too few copies ignores a reboot, but not a lost host", ignore: !PROMTOOL },
  async () => {
    const { text } = codeBlocks(await readDocument("docs/monitoring.md")).find(({ text }) =>
      text.includes("TooFewCopies")
    );
    const tests = CASES.map(([values, fires]) => ({
      interval: "1m",
      input_series: [{ series: 'serf_service_copies{service="shop-web", state="passing"}', values }],
      alert_rule_test: [{ eval_time: "20m", alertname: "TooFewCopies", exp_alerts: fires ? [{}] : [] }],
    }));
    const cwd = await Deno.makeTempDir();
    try {
      await Deno.writeTextFile(`${cwd}/rules.yml`, text);
      await Deno.writeTextFile(`${cwd}/test.yml`, JSON.stringify({ rule_files: ["rules.yml"], tests }));
      const { code, stdout, stderr } = await runCommand(PROMTOOL, ["test", "rules", "test.yml"], { cwd });
      equal(code, 0, stdout + stderr);
    } finally {
      await Deno.remove(cwd, { recursive: true });
    }
  },
);
