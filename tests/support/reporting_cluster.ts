/** Simulated clusters with agent reports. */
import { decodeJson } from "../../lib/wire/json.ts";
import { countTraffic, Reporter } from "../../lib/agent/diagnosis/reporter.ts";
import type { Clock } from "../../lib/base/ports.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import type { SerfLife } from "../../lib/sim/serf_life.ts";

/** Creates the reporter of a node without event handlers. The node needs the option `remembers`. */
export function reporterOf(clock: Clock, { serf, history }: SerfLife): Reporter {
  return new Reporter({ clock, serf, history: history!, handlers: { reports: () => [] }, snapshotPath: "" });
}

/** Forms a cluster in which each member answers requests for reports. @returns also the reporters, by member name. */
export function reportingCluster(seed: number, size: number) {
  const reporters = new Map<string, Reporter>();
  const cluster = new SerfCluster({ seed, size }, (node) => ({
    remembers: true,
    onEvent: (event) => {
      if (reporters.has(node.name)) countTraffic(node.life.history!, event);
    },
    onReportRequest: (request) => reporters.get(node.name)!.answer(decodeJson(request).check),
  }));
  cluster.formAtOnce();
  for (const { name, life } of cluster.nodes) reporters.set(name, reporterOf(cluster.world.clock, life));
  return { cluster, reporters };
}
