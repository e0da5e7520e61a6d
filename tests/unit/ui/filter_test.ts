import type { MemberReport } from "../../../lib/report/report.ts";
import { filterMembers } from "../../../lib/report/member_filter.ts";
import type { Finding } from "../../../lib/doctor/finding.ts";
import { problemsOf, type SortKey, sortMembers, tagChoices, toggleTag } from "../../../lib/ui/filter.ts";
import { exampleCluster } from "../../lab/dashboard/example_cluster.ts";
import { deepEqual, equal } from "../../support/assert.ts";
import { fc } from "../../support/property.ts";

const { members } = exampleCluster(12, 1e12).report;
const names = (found: readonly MemberReport[]) => found.map(({ name }) => name);

Deno.test("filterMembers() matches part of a name, address or tag value, or a whole tag", () => {
  const search = (text: string) => names(filterMembers(members, text, ""));
  deepEqual(search("DB-fra"), ["db-fra-07"]);
  deepEqual(search("10.2.0.7"), ["web-nyc-08"]);
  deepEqual(search("dc=nyc web"), ["web-nyc-02", "web-nyc-08"]);
  deepEqual(search("dc=ny"), []);
  equal(search("dc").length, 12);
  deepEqual(search("dc="), []);
  deepEqual(search("nothing"), []);
});

Deno.test("filterMembers() treats a quoted space as part of the search term", () => {
  const member = { ...members[0]!, tags: { site: "New York" } };
  equal(filterMembers([member], 'site="New York"', "").length, 1);
  equal(filterMembers([member], "site=New York", "").length, 0);
});

Deno.test("filterMembers() filters by status", () => {
  deepEqual(names(filterMembers(members, "", "failed")), ["web-nyc-08"]);
});

Deno.test("toggleTag() adds a tag to the search, and removes it", () => {
  const added = toggleTag("web", "site=New York");
  equal(added, 'web "site=New York"');
  equal(toggleTag(added, "site=New York"), "web");
});

Deno.test("a search for any tag finds exactly the members that have it", async () => {
  const text = fc.string({ unit: fc.constantFrom(...'a "\\=\n'), maxLength: 5 });
  await fc.assert(fc.property(text, text, (key, value) => {
    const [one, other] = [value, `${value}x`].map((each) => ({ ...members[0]!, tags: { [key]: each } }));
    const search = toggleTag("web", `${key}=${value}`);
    deepEqual(filterMembers([one, other], search, ""), [one]);
    equal(toggleTag(search, `${key}=${value}`), "web");
  }));
});

Deno.test("tagChoices() counts the members of each tag, and leaves out tags with too many values", () => {
  const many = members.concat(
    Array.from({ length: 40 }, (_, id) => ({ ...members[0]!, tags: { id: `${id}` } })),
  );
  const choices = tagChoices(many);
  deepEqual([...choices.keys()], ["build", "dc", "role"]);
  deepEqual(choices.get("dc"), ["fra", "nyc", "sgp"].map((dc) => ({ tag: `dc=${dc}`, count: 4 })));
});

Deno.test("sortMembers() puts problems first, and sorts names and addresses by their numbers", () => {
  const first = (key: SortKey, isDescending = false) => sortMembers(members, { key, isDescending })[0]!.name;
  const byTrouble = names(sortMembers(members, { key: "status", isDescending: false }));
  deepEqual([byTrouble[0], byTrouble[1], byTrouble.at(-1)], ["web-nyc-08", "worker-nyc-05", "worker-nyc-11"]);
  equal(first("name"), "cache-sgp-06");
  equal(first("name", true), "worker-sgp-12");
  equal(first("failures"), "worker-nyc-05");
  const addresses = ["10.0.0.10:7946", "10.0.0.9:7946"].map((address) => ({ ...members[0]!, address }));
  equal(sortMembers(addresses, { key: "address", isDescending: false })[0]!.address, "10.0.0.9:7946");
});

Deno.test("sortMembers() puts alive members with problems before the others", () => {
  const finding = (severity: "error" | "warning", members: string[]): Finding => {
    return { code: "isolated", severity, text: severity, evidence: [], advice: "", members };
  };
  const problems = problemsOf([
    finding("warning", ["web-sgp-09"]),
    finding("error", ["web-sgp-09"]),
    finding("warning", ["web-sgp-09"]),
  ]);
  equal(problems.get("web-sgp-09")?.severity, "error");
  const sorted = sortMembers(members, { key: "status", isDescending: false }, problems);
  deepEqual(names(sorted).slice(0, 2), ["web-nyc-08", "web-sgp-09"]);
});

Deno.test("sortMembers() puts errors before warnings, whatever the status and the number of failures", () => {
  const about = (severity: "error" | "warning", name: string): Finding => {
    return { code: "isolated", severity, text: "", evidence: [], advice: "", members: [name] };
  };
  const leaving = members.map((member, index) =>
    index === 1 ? { ...member, status: "leaving" as const } : member
  );
  const problems = problemsOf([about("warning", "worker-nyc-05"), about("error", "web-sgp-09")]);
  const sorted = sortMembers(leaving, { key: "status", isDescending: false }, problems);
  deepEqual(names(sorted).slice(0, 4), ["web-nyc-08", "web-sgp-09", "worker-nyc-05", "web-nyc-02"]);
});
