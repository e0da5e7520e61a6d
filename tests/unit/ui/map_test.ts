import { distance, project } from "../../../lib/ui/projection.ts";
import { findSites, mappedMembers, settledCoordinates, siteDistanceMs } from "../../../lib/ui/sites.ts";
import { exampleCluster } from "../../lab/dashboard/example_cluster.ts";
import { deepEqual, equal, ok } from "../../support/assert.ts";

Deno.test("project() keeps the distances of points that lie in one plane", () => {
  const vectors = [[0, 0, 0], [3, 0, 0], [0, 0, 4], [3, 0, 4]];
  const points = project(vectors).map(({ x, y }) => [x, y]);
  vectors.forEach((a, i) =>
    vectors.forEach((b, j) => {
      const error = distance(a, b) - distance(points[i]!, points[j]!);
      ok(Math.abs(error) < 1e-6, `${i} ${j} ${error}`);
    })
  );
});

Deno.test("project() accepts an empty list, and identical vectors", () => {
  deepEqual(project([]), []);
  deepEqual(project([[1, 2], [1, 2]]), [{ x: 0, y: 0 }, { x: 0, y: 0 }]);
});

Deno.test("findSites() finds the sites, labels them by their tags, and identifies outliers", () => {
  const { coordinates, report } = exampleCluster(300, 1e12);
  const members = new Map(report.members.map((member) => [member.name, member]));
  const { sites, outliers } = findSites(coordinates, members);
  deepEqual(sites.map(({ label }) => label).sort(), ["dc=fra", "dc=nyc", "dc=sgp"]);
  deepEqual(outliers.map(({ name }) => name), ["cache-sgp-006"]);
  const site = (label: string) => sites.find((each) => each.label === label)!;
  equal(Math.round(siteDistanceMs(site("dc=fra"), site("dc=sgp")) / 10), 16);
});

Deno.test("settledCoordinates() returns nothing while most members are still measuring", () => {
  const withErrors = (...errors: number[]) =>
    errors.map((error) => ({ name: "", vec: [0], height: 0, adjustment: 0, error }));
  equal(settledCoordinates(withErrors(1.5, 1.5, 0.2)).length, 0);
  equal(settledCoordinates(withErrors(1.5, 0.3, 0.2)).length, 2);
});

Deno.test("findSites() sees one site in a cluster on one network", () => {
  const coordinates = ["a", "b", "c"].map((name, i) => {
    return { name, vec: [i / 5000, 0], height: 1e-5, adjustment: 0, error: 0 };
  });
  const { sites, outliers } = findSites(coordinates, new Map());
  deepEqual([sites.length, outliers.length], [1, 0]);
});

Deno.test("mappedMembers() leaves out members that left, and loses no failed member", () => {
  const { coordinates, report } = exampleCluster(12, 1e12);
  const members = new Map(report.members.map((member) => [member.name, member]));
  const failed = "web-nyc-08";
  const { placed, unplacedFailed } = mappedMembers(coordinates, members);
  deepEqual([...members.keys()].filter((name) => !placed.some((one) => one.name === name)), [
    "worker-nyc-11",
  ]);
  deepEqual(unplacedFailed, []);
  const unsettled = coordinates.map((one) => one.name === failed ? { ...one, error: 1.5 } : one);
  for (const known of [unsettled, coordinates.filter(({ name }) => name !== failed), []]) {
    deepEqual(mappedMembers(known, members).unplacedFailed, [failed]);
  }
});
