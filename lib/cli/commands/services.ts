/** Implements `serf services`, which lists the cluster's services and the health of their instances. */
import { joinHostPort } from "../../base/address.ts";
import { printableLine } from "../../base/printable.ts";
import { DEFAULT_WEIGHT } from "../../base/service_copy.ts";
import { isShortUptime, SHORT_UPTIME_TEXT } from "../../app_contract/worker_start.ts";
import { omittedFailuresText } from "../../report/failed_elsewhere.ts";
import { failedRunsText, partOf, stateOf, textOf } from "../../report/service_state.ts";
import type { FailedRuns, ListedCopy, Services } from "../../report/services.ts";
import { listNames } from "../../base/human_text.ts";
import { CommandFailure, defineCommand } from "../command.ts";
import { withEitherAgent } from "../diagnostics/agent_reports.ts";
import { serviceLines } from "../diagnostics/services_text.ts";
import { goJson, type JsonValue } from "../go_json.ts";
import { columnize, nameCell, readFormat } from "../output.ts";
import { type Paint, paintFor, quotedLines } from "../paint.ts";
import { FORMAT_FLAG, RPC_FLAGS } from "../rpc_options.ts";
import { UNSUPPORTED_TEXT } from "../supported_agent.ts";

export default defineCommand({
  name: "services",
  args: "[options] [service]",
  about: [
    "Lists the cluster's services, and shows how many copies (instances) of each are passing their health " +
    "checks. A service is a tag controlled by a health check.",
    "If you give a service name, the command lists each copy with its member, address and state. It also " +
    "asks up to 32 members why their copies are failing.",
  ],
  flags: [FORMAT_FLAG, ...RPC_FLAGS],
}, (context) => {
  const format = readFormat(context.flags);
  const [name = "", ...more] = context.flags.rest;
  const { ui } = context.platform;
  const paint = paintFor(context.platform);
  if (more.length > 0) {
    throw new CommandFailure("Too many arguments. Specify at most one service, after the options");
  }
  return withEitherAgent(
    context,
    async (client) => {
      const found = await client.services(name);
      const { services, unreported, absent = [] } = found;
      for (const text of omittedFailuresText(found)) ui.err(`${text}\n`);
      if (name !== "" && services.length === 0) {
        const hint = textOf(absent.map(partOf)) || "Run 'serf services' to list all services";
        throw new CommandFailure(printableLine(`No member has the service '${name}'. ${hint}`));
      }
      const lines = name === "" ? overview(found, paint) : copyLines(found, paint);
      if (format === "json") ui.out(`${goJson(found as unknown as JsonValue)}\n`);
      else if (lines.length === 0) {
        ui.err("No services found. To publish one, add a health check to an agent's configuration\n");
      } else ui.out(`${lines.join("\n")}\n`);
      if (format === "text" && unreported.length > 0) {
        ui.err(`${printableLine(unreportedText(unreported))}\n`);
      }
      return 0;
    },
    () =>
      Promise.reject(
        new Error(UNSUPPORTED_TEXT),
      ),
  );
});

function overview(found: Services, paint: Paint): string[] {
  const { services, failedRuns } = stateOf(found);
  return [...serviceLines(services, Infinity, paint), ...failedRunLines(failedRuns, paint)];
}

/** Lists the copies of the requested service, followed by the members that used to run it. */
function copyLines({ services, absent = [], failedRuns = [] }: Services, paint: Paint): string[] {
  const { copies } = services[0]!;
  const isWeighted = copies.some(({ weight }) => weight !== DEFAULT_WEIGHT);
  const row = (copy: ListedCopy) => [
    copy.member,
    copy.port === undefined ? copy.address : joinHostPort(copy.address, copy.port),
    ...isWeighted ? [`weight ${copy.weight}`] : [],
    copy.state,
    ...causeOf(copy),
  ];
  const lines = columnize(copies.map((copy) => row(copy).map(nameCell).join("|"))).split("\n");
  return [
    ...lines.flatMap((line, i) => [line, ...quotedLines(copies[i]!.explanation ?? [], paint)]),
    ...absent.length === 0 ? [] : [printableLine(`${textOf(absent.map(partOf))}.`)],
    ...failedRunLines(failedRuns, paint),
  ];
}

/** @returns a table cell that explains the copy's state, or an empty list if there is nothing to explain. */
function causeOf({ isAtWork, reason }: ListedCopy): string[] {
  if (isAtWork && isShortUptime(reason ?? "")) reason = SHORT_UPTIME_TEXT;
  const parts = [...isAtWork ? ["while it deploys"] : [], ...reason === undefined ? [] : [reason]];
  return parts.length === 0 ? [] : [parts.join(": ")];
}

function failedRunLines(failedRuns: readonly FailedRuns[], paint: Paint): string[] {
  return failedRuns.map((runs) => paint("yellow", printableLine(failedRunsText(runs))));
}

function unreportedText(names: readonly string[]): string {
  const count = names.length === 1 ? "1 member cannot" : `${names.length} members cannot`;
  return `${count} report copies that are not passing: ${
    listNames(names)
  }. HashiCorp's agents cannot do that, and other agents need spare room within the size limit for tags`;
}
