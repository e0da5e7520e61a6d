/** promtool evaluates the alerts over the metrics that simulated agents have served. */
import { runCommand } from "../../lab/agents.ts";
import { existing } from "../../lab/binaries.ts";
import { ROOT } from "../../../scripts/support/root.ts";
import { equal } from "../../support/assert.ts";
import { SCRAPE_MS, ScrapedCluster } from "./scraped_cluster.ts";
import type { Situation } from "./situations.ts";

const PROMTOOL = existing("/usr/bin/promtool");
const RULES_PATH = `${ROOT}/packaging/prometheus-alerts.yml`;
export const RULES = Deno.readTextFileSync(RULES_PATH);
const WORDS = new Set(RULES.match(/\w+/g));

/** Has one sample for each alert that has fired. Its label `where` is the alert's `instance` or `member`. */
const FIRED = `group by (alertname, where) (
  label_join(max_over_time(ALERTS{alertstate="firing"}[1d]), "where", "", "instance", "member"))`;

/** Adds a test that exactly the alerts of the situation fire. */
export function testAlerts(situation: Situation): void {
  Deno.test({
    name: `e2e: ${situation.alerts.length > 0 ? "alerts fire" : "no alert fires"}: ${situation.name}`,
    ignore: PROMTOOL === undefined,
    async fn() {
      const cluster = new ScrapedCluster((metric) => WORDS.has(metric));
      await situation.play(cluster);
      const file = await Deno.makeTempFile({ suffix: ".yml" });
      // JSON is YAML too.
      await Deno.writeTextFile(file, JSON.stringify(ruleTest(cluster, situation)));
      const { code, stdout, stderr } = await runCommand(PROMTOOL!, ["test", "rules", file]);
      await Deno.remove(file);
      equal(code, 0, stdout + stderr);
    },
  });
}

function ruleTest({ series, nowMs }: ScrapedCluster, { alerts, targetService }: Situation): object {
  // The answers to the last scrape can be missing.
  const last = Math.floor(nowMs / SCRAPE_MS) - 1;
  const interval = `${SCRAPE_MS}ms`;
  const samples = alerts.map((alert) => alert.split(" ")).map(([name, where]) => {
    return { labels: `{alertname="${name}"${where === undefined ? "" : `, where="${where}"`}}`, value: 1 };
  });
  return {
    rule_files: [RULES_PATH],
    evaluation_interval: interval,
    tests: [{
      interval,
      input_series: Array.from(
        series,
        ([name, values]) => ({
          series: withTargetService(name, targetService),
          values: valuesText(values, last),
        }),
      ),
      promql_expr_test: [{ expr: FIRED, eval_time: `${last * SCRAPE_MS}ms`, exp_samples: samples }],
    }],
  };
}

/** If a target and a metric have the same label, Prometheus renames the metric's. */
function withTargetService(series: string, service: string | undefined): string {
  if (service === undefined) return series;
  return series.replace(/([{,] ?)service=/, "$1exported_service=").replace("{", `{service="${service}",`);
}

/** Prometheus marks a series as stale at the first scrape that lacks it. */
function valuesText(values: readonly (string | undefined)[], last: number): string {
  const valueAt = (index: number) => values[index] ?? (values[index - 1] === undefined ? "_" : "stale");
  return Array.from({ length: last + 1 }, (_, index) => valueAt(index)).join(" ");
}
