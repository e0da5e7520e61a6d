/** `serf status` and `serf doctor` with agents of both programs. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { testMixed } from "../support/mixed_cluster.ts";

const MEMBERS = ["o1", "o2", "h1", "h2"];
const HTTP = "127.0.71.11:7380";

testMixed(
  "interop: status and doctor work with agents of both programs",
  { network: "127.0.71" },
  async (cluster) => {
    await cluster.form(MEMBERS, (name) => name === "o1" ? [`-http-addr=${HTTP}`] : []);
    // On a busy machine, the answer to one of its own probes can be late.
    const warnings = () =>
      cluster.agent("h1").output.match(/^.*\[(WARN|ERR)\] (?!.*(fallback ping|able to connect)).*$/gm) ?? [];
    const earlier = warnings().length;
    for (const name of ["o1", "h1"]) {
      const status = await cluster.by("ours", name, "status");
      match(status.stdout, /^4 members: 4 alive\. .*Not encrypted\. \w\w is healthy\.\n/);
      for (const member of MEMBERS) {
        match(
          status.stdout,
          new RegExp(`\n${member} +127\\.0\\.71\\.\\d+:7946 +alive`),
        );
      }
      const doctor = await cluster.by("ours", name, "doctor");
      match(
        doctor.stdout,
        name === "o1"
          ? /^No problems found\.\n.* on h1 and h2 were not checked\./
          : /^No problems found\.\nOnly member failures and query responses were checked/,
      );
      equal(doctor.code, 0);
    }
    deepEqual((await (await fetch(`http://${HTTP}/v1/findings`)).json()).findings, []);
    equal(warnings().length, earlier, "HashiCorp's agents log nothing about the doctor");

    await cluster.kill("o2");
    await eventually("h1 reports the failure", PATIENCE_MS, async () => {
      return (await cluster.by("ours", "h1", "status")).stdout.includes("1 failed");
    });
    for (const [name, code] of [["o1", "process-ended"], ["h1", "member-failed"]] as const) {
      const { stdout, code: exitCode } = await cluster.by("ours", name, "doctor");
      equal(exitCode, 2);
      match(stdout, /^1 error\n\nERROR: .*o2 \(127\.0\.71\.12:7946\)/);
      ok(stdout.includes(`Code: ${code}`), stdout);
    }
  },
);
