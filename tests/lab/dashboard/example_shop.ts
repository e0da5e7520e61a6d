/** Clusters with services and deployments, for the pictures of the dashboard and its tests. */
import { type ServiceCopy, tagsOf } from "../../../lib/base/service_copy.ts";
import type { Deployed, Deployment } from "../../../lib/deploy/model/inventory.ts";
import type { RolloutView } from "../../../lib/deploy/model/progress.ts";
import { diagnoseWithoutLinks } from "../../../lib/doctor/diagnose.ts";
import type { AgentReport, MemberReport } from "../../../lib/report/report.ts";
import type { Example, ExampleSource } from "./example_cluster.ts";
import { exampleRollout } from "./example_rollout.ts";

const PORTS: Readonly<Record<string, string>> = { web: "8080", worker: "9000", cache: "6379", db: "5432" };
const SMALL_NAMES = ["lb", "web1", "web2", "web3"];
const REFUSED = "dial tcp 127.0.0.1:8080: connect: connection refused";
const FAILURE = `after 1m0s, the check 'web' fails: ${REFUSED}`;
const LOG = [
  "Started web.service.",
  "Traceback (most recent call last):",
  '  File "/srv/web/app.py", line 12, in <module>',
  '    database = connect(os.environ["DATABASE_URL"])',
  "KeyError: 'DATABASE_URL'",
  "web.service: Failed with result 'exit-code'.",
];
const RESTART_LOG = [
  "web.service: Main process exited, code=exited, status=1/FAILURE",
  "web.service: Failed with result 'exit-code'.",
  "web.service: Scheduled restart job, restart counter is at 5.",
  "Stopped web.service - The shop.",
  "web.service: Start request repeated too quickly.",
  "Failed to start web.service - The shop.",
];
const DAY_MS = 86_400_000;

export interface Shop extends Example {
  readonly deployed: Deployed;
}

/** A load balancer and three web hosts at one site. */
export function smallCluster(example: Example): Example {
  const near = example.report.members.filter(({ tags }) => tags["dc"] === "fra");
  const members = SMALL_NAMES.map((name, i): MemberReport => {
    return { ...near[i]!, name, address: `10.0.0.${i + 1}:7946`, tags: { role: i === 0 ? "lb" : "web" } };
  });
  const coordinates = members.map(({ name }, i) => {
    return { ...example.coordinates.find((each) => each.name === near[i]!.name)!, name };
  });
  const report = { ...example.report, name: "lb", address: members[0]!.address, members, aliveCount: 4 };
  return { report, coordinates, diagnosis: { ...example.diagnosis, findings: [] } };
}

export function showShop(source: ExampleSource, { deployed, ...example }: Shop): void {
  Object.assign(source.example, example);
  source.deployed = () => Promise.resolve(deployed);
}

/** Each role is a service. A rollout is at work on the third web host. */
export function shopInRollout(example: Example): Shop {
  const deployed = rolloutToWeb(example.report);
  const { member } = deployed.rollouts[0]!.running[0]!;
  return {
    ...example,
    deployed,
    report: withCopies(example.report, member, { state: "drained", isAtWork: true }),
  };
}

/** The same rollout has failed on that host, whose service crashes at its start. The findings are the doctor's. */
export function shopAfterFailure(example: Example): Shop {
  const { deployments: [deployment], rollouts: [view], ...rest } = rolloutToWeb(example.report);
  const { member } = view!.running[0]!;
  const report = withCopies(example.report, member, { state: "failing" });
  const [working, ...others] = deployment!.runs;
  const result = {
    member,
    status: "failed",
    durationMs: 66_000,
    failure: FAILURE,
    output: [],
    explanation: LOG,
  } as const;
  const notStarted = view!.total === 3 ? "" : `, ${view!.total - 3} not started`;
  const end = { summary: `Stopped: 2 ok, 1 failed${notStarted}. Not retained`, fault: "", exitCode: 1 };
  const deployed: Deployed = {
    ...rest,
    deployments: [{ ...deployment!, runs: [{ ...working!, state: "failed", failure: FAILURE }, ...others] }],
    rollouts: [{ ...view!, ageMs: 5_000, running: [], results: [...view!.results, result], end }],
  };
  const found = diagnoseWithoutLinks(report, [failedHost(report, member)])
    .filter(({ code }) => code === "check-failing" || code === "retained-failed");
  const diagnosis = { ...example.diagnosis, findings: [...example.diagnosis.findings, ...found] };
  return { ...example, report, deployed, diagnosis };
}

/** Two applications. Five minutes ago, a version of the first one has failed, and was taken back automatically. */
export function shopAfterRollback(example: Example): Shop {
  const { deployments: [deployment], rollouts: [view], ...rest } = rolloutToWeb(example.report);
  const members = deployment!.catchingUp;
  const deploymentOf = (name: string, version: string): Deployment => {
    const run = {
      ...deployment!.runs.at(-1)!,
      version,
      members,
      by: "ci",
      ageMs: 2 * DAY_MS,
      isRetained: true,
    };
    return {
      name,
      runs: [{ ...run, state: "ok" }],
      retained: { version },
      catchingUp: members,
      withoutRun: [],
    };
  };
  const [good, bad] = ["2026.12.1-4f2a9c1", "2026.12.2-b71e03d"] as const;
  const failure = {
    member: members[0]!,
    failure: FAILURE,
    output: ["migrating the database", `installed ${bad}`],
  };
  const release = { version: bad, by: view!.by, from: view!.from, ageMs: 380_000 };
  const failedRun = { ...failure, ageMs: 310_000, explanation: [...LOG.slice(0, -1), ...RESTART_LOG] };
  const shop = {
    ...deploymentOf("shop", good),
    lastRelease: { ...release, isRetained: false, isTakenBack: true, failedRun },
  };
  const rollout: RolloutView = {
    ...view!,
    name: "shop",
    version: bad,
    ageMs: 305_000,
    running: [],
    results: [{ ...failure, status: "failed", durationMs: 66_000, output: failure.output.slice(-1) }],
    end: {
      summary: `Stopped: 0 ok, 1 failed, ${members.length - 1} not started. Not retained`,
      fault: "",
      exitCode: 1,
    },
    autoRollback: {
      id: 2,
      version: good,
      end: { summary: `Done: 1 ok, ${members.length - 1} skipped`, fault: "", exitCode: 0 },
    },
  };
  const deployed = {
    ...rest,
    deployments: [shop, deploymentOf("worker", "2026.11.7-90c55e2")],
    rollouts: [rollout],
  };
  return { ...example, deployed, report: withCopies(example.report, "", {}) };
}

function rolloutToWeb(report: AgentReport): Deployed {
  return exampleRollout({ ...report, members: report.members.filter(({ tags }) => tags["role"] === "web") });
}

/** @param change makes the copy of the member `special`. All others pass. */
function withCopies(report: AgentReport, special: string, change: Partial<ServiceCopy>): AgentReport {
  const members = report.members.map((member): MemberReport => {
    const { role: service = "", build: _, ...tags } = member.tags;
    const value = PORTS[service];
    const isSpecial = member.name === special;
    const copies: ServiceCopy[] = value === undefined
      ? []
      : [{ service, value, state: "passing", weight: 100, ...isSpecial && change }];
    const failed = isSpecial && change.state === "failing" && { failedRuns: ["deploy"] };
    return { ...member, copies, tags: { ...tags, ...Object.fromEntries(tagsOf(copies)) }, ...failed };
  });
  return { ...report, members };
}

function failedHost(report: AgentReport, name: string): AgentReport {
  const atMs = report.writtenAtMs - 66_000;
  const check = {
    name: "web",
    kind: "http",
    tags: { web: "8080" },
    status: "failing",
    reason: REFUSED,
  } as const;
  return {
    ...report,
    name,
    address: report.members.find((member) => member.name === name)!.address,
    members: [],
    failedRuns: [{
      name: "deploy",
      atMs,
      failure: FAILURE,
      repeat: `serf rollout -node=${name} deploy 2026.12.1`,
    }],
    serviceChecks: [{
      ...check,
      sinceMs: atMs,
      delayMs: 0,
      runs: 900,
      failures: 61,
      explanation: { atMs, lines: LOG },
    }],
  };
}
