/** Implements `serf doctor`, which diagnoses cluster problems and suggests fixes. */
import { sleep, waitAtMost } from "../../support/timing.ts";
import { diagnoseWithoutLinks } from "../../doctor/diagnose.ts";
import type { Diagnosis } from "../../doctor/finding.ts";
import type { AgentReport } from "../../report/report.ts";
import { withAgeWarning } from "../../doctor/unchecked.ts";
import type { Platform } from "../../platform/platform.ts";
import { RELEASE } from "../../version.ts";
import { type CommandContext, CommandFailure, defineCommand } from "../command.ts";
import { flag } from "../flags.ts";
import { hashicorpReport, withEitherAgent } from "../diagnostics/agent_reports.ts";
import { doctorText, linksText } from "../diagnostics/doctor_text.ts";
import { foreignDiagnosis } from "../diagnostics/foreign_diagnosis.ts";
import { showConfigError } from "../diagnostics/stopped_service.ts";
import { goJson, type JsonValue } from "../go_json.ts";
import { paintFor } from "../paint.ts";
import { readFormat } from "../output.ts";
import { connectToAgent, FORMAT_FLAG, isAbsence, RPC_FLAGS } from "../rpc_options.ts";
import { type CopyResults, tryCopies, withCopyResults } from "../diagnostics/published_copies.ts";

/** The exit codes that monitoring systems expect: https://www.monitoring-plugins.org/doc/guidelines.html */
const ExitCode = { healthy: 0, warning: 1, error: 2, notChecked: 3 } as const;

/** The command's time limit. Monitoring systems kill a check after 10 s. */
const LIMIT_MS = 9_400;
/** An extra wait after the time limit. If this process was paused, it can still read a reply that has arrived. */
const GRACE_MS = 100;
/** If the diagnosis takes longer than this, fetch the agent's report to have something to show at the time limit. */
const FALLBACK_MS = 3_000;
/** Checking the config files can involve DNS lookups. */
const CONFIG_CHECK_MS = 5_000;

/** Searches for problems in the cluster, and prints them with advice. */
export default defineCommand<Platform>({
  name: "doctor",
  args: "[options]",
  ignoresArguments: true,
  about: [
    "Diagnoses problems in the cluster, such as blocked ports, incorrect addresses or keys, paused agents " +
    "and failing event handlers. As part of the diagnosis, members test their network connections to each " +
    "other. The command prints its findings within 10 seconds, and suggests a fix for each problem.",
    "The exit code is 0 if there are no problems, 1 if there are warnings, and 2 if there are errors. Code " +
    "3 means that the diagnosis could not run, or was cut short before it found anything.",
  ],
  flags: [
    flag(
      "all",
      "bool",
      "",
      "Test more connections than the usual sample, and print a table of which members can reach each " +
        "other.",
    ),
    flag(
      "service",
      "text",
      "=<name>",
      "Also test a TCP connection from this host to each published copy (instance) of this service.",
    ),
    FORMAT_FLAG,
    ...RPC_FLAGS,
  ],
}, async (context) => {
  readFormat(context.flags);
  const { flags, platform: { clock } } = context;
  let diagnosis: Diagnosis | undefined;
  let fallback = (): AgentReport | undefined => undefined;
  const asked = withEitherAgent(
    context,
    async (client) => {
      const answer = client.diagnose(flags.bool("all") ?? false);
      fallback = reportIfLate(context, answer);
      diagnosis = withAgeWarning(await answer, RELEASE);
      return 0;
    },
    async (client) => {
      diagnosis = await foreignDiagnosis(client, clock.wallMs());
      return 0;
    },
  );
  let copies: CopyResults | undefined;
  const service = flags.text("service") ?? "";
  const tried = service === "" ? undefined : membersOf(context).then(async (members) => {
    copies = await tryCopies(service, members, context.platform);
  });
  await Promise.race([
    Promise.all([asked, tried]),
    sleep(clock, LIMIT_MS).then(() => sleep(clock, GRACE_MS)),
  ]).catch(async (error) => {
    if (isAbsence(error)) await waitAtMost(clock, showConfigError(context), CONFIG_CHECK_MS);
    throw error;
  });
  const found = diagnosis ?? incompleteDiagnosis(fallback());
  if (copies !== undefined) return show(withCopyResults(found, copies), context);
  return show(service === "" ? found : { ...found, isIncomplete: true }, context);
}, { failureCode: ExitCode.notChecked });

/** Uses a separate connection to avoid delaying the diagnosis. */
async function membersOf(context: CommandContext): Promise<AgentReport["members"]> {
  let members: AgentReport["members"] = [];
  const keep = (report: AgentReport) => {
    members = report.members;
    return 0;
  };
  await withEitherAgent(
    context,
    (client) => client.report().then(keep),
    (client) => hashicorpReport(client, context.platform.clock.wallMs()).then(keep),
  );
  return members;
}

/**
 * Requests the agent's report if `answer` is late. Uses a second connection, because an agent answers each connection's
 * requests in order.
 * @returns a function that returns the report if it has arrived.
 */
function reportIfLate(context: CommandContext, answer: Promise<unknown>): () => AgentReport | undefined {
  let report: AgentReport | undefined;
  const ask = async () => {
    const isLate = sleep(context.platform.clock, FALLBACK_MS).then(() => true);
    if (!await Promise.race([isLate, answer.then(() => false)])) return;
    const client = await connectToAgent(context);
    report = await client.report().finally(() => client.close());
  };
  // Ignore errors here, because the command reports the diagnosis's own error or timeout.
  ask().catch(() => {});
  return () => report;
}

/** Diagnoses what it can from a single agent's report. @throws {CommandFailure} if there is no report. */
function incompleteDiagnosis(report: AgentReport | undefined): Diagnosis {
  if (report === undefined) {
    throw new CommandFailure("The agent did not respond in time: its process is stopped or overloaded");
  }
  return {
    writtenAtMs: report.writtenAtMs,
    version: RELEASE,
    findings: diagnoseWithoutLinks(report),
    links: {},
    unchecked:
      `Only the report from ${report.name} was checked, because its agent did not finish the check in time. ` +
      "Its host is probably overloaded. Run this command on another member too.",
    isIncomplete: true,
  };
}

function show(diagnosis: Diagnosis, { flags, platform }: CommandContext): number {
  const { ui } = platform;
  if (flags.text("format") === "json") ui.out(goJson(diagnosis as unknown as JsonValue) + "\n");
  else {
    ui.out(doctorText(diagnosis, ui.size?.columns ?? Infinity, paintFor(platform)));
    if (flags.bool("all") ?? false) ui.out(linksText(diagnosis));
  }
  const { findings, isIncomplete = false } = diagnosis;
  if (findings.length === 0) return isIncomplete ? ExitCode.notChecked : ExitCode.healthy;
  return findings.some(({ severity }) => severity === "error") ? ExitCode.error : ExitCode.warning;
}
