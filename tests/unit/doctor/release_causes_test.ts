/** The causes that the simulated hosts cannot show: they have neither sockets nor a command `prepare`. */
import { examine } from "../../../lib/doctor/diagnose.ts";
import { publishedServices } from "../../../lib/doctor/unchecked.ts";
import { deepEqual, match } from "../../support/assert.ts";
import { factsOf, NOW_MS } from "./fake_network.ts";

const INSTALLATION = { name: "deploy", services: ["web"], takesFiles: false, hasWayBack: true };
const COPIES = [{ service: "web", value: "80", state: "passing", weight: 1 }];

/** The hosts a, b and c serve `version`, and v2 was released a minute ago. */
function fleet(version: string, changes) {
  const members = ["a", "b", "c"];
  const reports = Object.fromEntries(
    members.map((name) => [name, { installations: [INSTALLATION], ...changes[name] }]),
  );
  const facts = factsOf("abc", "a", { reports });
  const release = { version: "v2", by: "", from: "a", ageMs: 60_000, isRetained: true, isTakenBack: false };
  const runs = [{
    members,
    version,
    files: "",
    state: "ok",
    isLastRelease: version === "v2",
    command: () => "",
  }];
  return {
    ...facts,
    self: { ...facts.self, members: facts.self.members.map((member) => ({ ...member, copies: COPIES })) },
    deployments: [{ name: "deploy", release, runs, catchingUp: [] }],
  };
}

Deno.test("doctor: a release that listens at the wrong address is one finding", () => {
  const closed = { closedCopies: [{ service: "web", address: "10.0.0.1:80" }] };
  const facts = fleet("v2", { a: closed, b: closed, c: closed });
  const { findings } = examine(facts);
  deepEqual(findings.map(({ code, members }) => `${code} ${members}`), ["service-unreachable a,b,c"]);
  match(findings[0].evidence[0], /^`deploy v2` was rolled out/);
  match(findings[0].advice, /^Roll back the new version: `serf rollback deploy`/);

  const single = fleet("v2", { b: closed });
  match(examine(single).findings[0].advice, /^Make the service listen on 10\.0\.0\.1/);
  deepEqual([publishedServices(single.self, []), publishedServices(single.self, single.others)], [
    ["web"],
    [],
  ]);
});

Deno.test("doctor: a version that `prepare` has refused is a note, unless another host has it", () => {
  const failedAtMs = NOW_MS - 5_000;
  const error = "exit status 1";
  const failure = {
    version: "v2",
    atMs: failedAtMs - 1_000,
    failedAtMs,
    failure: error,
    isRollout: true,
    hasNotBegun: true,
    isRefused: true,
  };
  const b = { installations: [{ ...INSTALLATION, failure }] };
  const { findings, remarks } = examine(fleet("v1", { b }));
  deepEqual([findings, remarks.map(({ code }) => code)], [[], ["rollout-refused"]]);
  match(remarks[0].text, /`deploy v2` was refused on b.*Roll out a fixed version/);
  deepEqual(examine(fleet("v2", { b })).findings.map(({ code }) => code), ["rollout-failed"]);
});

Deno.test("doctor: a taken port is blamed on the other program, even right after a release", () => {
  const failing = (name, reason) => ({
    ...{ name, reason, kind: "command", tags: { web: "80" }, status: "failing" },
    ...{ sinceMs: NOW_MS - 50_000, delayMs: 0, runs: 9, failures: 9 },
  });
  const serviceChecks = [
    failing("web", "status 404"),
    failing("web address", "exit status 1: another program is listening on its port"),
  ];
  const { findings } = examine(fleet("v2", { b: { serviceChecks } }));
  deepEqual(findings.map(({ members }) => members), [["b"]]);
  match(findings[0].advice, /^Find that program with `ss -ltnp sport = :80` on b, .* add `-proxy`/);
});
