/** How agents learn the program versions of other members. */
import { clusterServices, countCopies } from "../../lib/report/services.ts";
import { deepEqual } from "../support/assert.ts";
import { reportingCluster } from "../support/reporting_cluster.ts";

Deno.test("cluster: 40 agents that all ask for versions at the same moment soon know all versions", async () => {
  const { cluster, reporters } = reportingCluster(1, 40);
  // For each report, an agent asks for the versions that it does not know.
  for (let i = 0; i < 4; i++) {
    for (const { peers } of reporters.values()) void peers.learnVersions();
    cluster.runFor(15_000);
    await new Promise(setImmediate); // The requests continue in microtasks.
  }
  const unknown = [...reporters.values()].flatMap((reporter) =>
    reporter.report().members.filter(({ version }) => version === "")
  );
  deepEqual(unknown, []);
});

async function knownAfter(ask: (peers) => unknown): Promise<number> {
  const { cluster, reporters } = reportingCluster(1, 80);
  const [reporter] = reporters.values();
  ask(reporter.peers, reporter.report().members.at(-1).name);
  cluster.runFor(5_000);
  await new Promise(setImmediate);
  return reporter.report().members.filter(({ version }) => version !== "").length - 1;
}

Deno.test("cluster: a lookup asks one member, and an overview asks few once many have been asked", async () => {
  deepEqual(await knownAfter((peers, name) => peers.learnVersion(name)), 1);
  deepEqual(await knownAfter((peers) => peers.catchUp(false)), 64);
  deepEqual(await knownAfter((peers) => [peers.learnVersions(), peers.catchUp(false)]), 65);
  deepEqual(
    await knownAfter((peers) => [peers.learnVersions(), peers.catchUp(false), peers.catchUp(true)]),
    79,
  );
});

Deno.test("cluster: the overview lists the same services as the full report", () => {
  const { cluster, reporters } = reportingCluster(1, 4);
  const copy = { service: "web", value: "80", state: "passing", weight: 100 };
  cluster.node(1).life.serf.setTags(new Map([["web", "80"], ["role", "a"]]), () => {}, [copy], ["shop"]);
  cluster.node(2).life.serf.setTags(new Map([["web", "81;82"]]), () => {});
  cluster.runFor(5_000);
  const [reporter] = reporters.values();
  for (const name of ["", "web", "role"]) {
    deepEqual(clusterServices(reporter.overview(name), name), clusterServices(reporter.report(), name));
  }
  deepEqual([...countCopies(reporter.overview("")).get("web")], [["passing", 3]]);
});

Deno.test("cluster: the overview shows a drain and a failure at once", () => {
  const { cluster, reporters } = reportingCluster(1, 3);
  const [reporter] = reporters.values();
  const statesAfter = (state) => {
    const copy = { service: "web", value: "80", state, weight: 100 };
    if (state === "down") cluster.node(1).crash();
    else cluster.node(1).life.serf.setTags(new Map(), () => {}, [copy]);
    cluster.runFor(30_000);
    return [...countCopies(reporter.overview("")).get("web").keys()];
  };
  for (const state of ["passing", "drained", "passing", "down"]) deepEqual(statesAfter(state), [state]);
});
