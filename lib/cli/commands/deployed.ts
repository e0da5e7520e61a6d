/** Implements `serf deployed`, which shows the version that each host is running. */
import { printableText } from "../../base/printable.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { type CommandContext, CommandFailure, defineCommand } from "../command.ts";
import type { RunOutput } from "../../deploy/model/inventory.ts";
import { runText, versionText } from "../../deploy/model/run_text.ts";
import { identityOf, labelField } from "../../deploy/model/version_identity.ts";
import { deployedLines, takenBackLines } from "../deploy/deployed_text.ts";
import { flag } from "../flags.ts";
import { goJson, type JsonValue } from "../go_json.ts";
import { orFailIfUnsupported } from "../supported_agent.ts";
import { printable, readFormat } from "../output.ts";
import { paintFor, quotedLines } from "../paint.ts";
import { FORMAT_FLAG, RPC_FLAGS, withClient } from "../rpc_options.ts";

export default defineCommand({
  name: "deployed",
  args: "[options] [name]",
  about: [
    "Shows which version each host runs. For each event name and host, the command lists the payload and " +
    "result from the last time a handler ran. A handler can be triggered by a rollout, a plain event or a " +
    "catch-up. In a catch-up, a host handles a retained event that it missed.",
    "If an event has secrets, the command also lists each host's secrets, with who sent them and to whom. It marks " +
    "a host that is waiting for a secret or has missed one. It never shows a secret's content.",
    "The command queries every member, and reports those that don't answer or cannot report deployments, such as HashiCorp's agents.",
  ],
  flags: [
    flag(
      "history",
      "bool",
      "",
      "Also show earlier payloads for this event name. If a version was rolled back, show why it failed. " +
        "If the event has secrets, show each version as PAYLOAD@ID, which 'serf rollback' restores along with its secrets. " +
        "Each host keeps its last 20 runs.",
    ),
    flag(
      "log",
      "text",
      "=MEMBER",
      "Print the output of this member's last run for the named event. If a failed run was rolled back, " +
        "also print that run's output. Requires the 'write' role.",
    ),
    FORMAT_FLAG,
    ...RPC_FLAGS,
  ],
}, (context) => {
  const { flags } = context;
  const [name = "", ...more] = flags.rest;
  const member = flags.text("log");
  const withHistory = flags.bool("history") ?? false;
  readFormat(flags);
  if (more.length > 0) {
    throw new CommandFailure("Too many arguments. Specify at most one event name, after the options");
  }
  if (member !== undefined && withHistory) {
    throw new CommandFailure("-history cannot be used with -log, which shows only the last run");
  }
  if (name === "" && (withHistory || member !== undefined)) {
    throw new CommandFailure(
      "Specify an event name after the options. Run 'serf deployed' to list the names",
    );
  }
  return withClient(
    context,
    (client) =>
      member === undefined
        ? list(context, client, name, withHistory)
        : printLog(context, client, name, member),
  );
}, { hasJsonFailures: true });

async function list(
  { flags, platform }: CommandContext,
  client: RpcClient,
  name: string,
  withHistory: boolean,
): Promise<void> {
  const { ui } = platform;
  const deployed = await orFailIfUnsupported(
    "Error querying agent",
    client.ask("deployed", { name, withHistory }),
  );
  if (readFormat(flags) === "json") return ui.out(`${goJson(deployed as unknown as JsonValue)}\n`);
  if (deployed.deployments.length === 0) {
    ui.err(
      printable`The hosts that answered have not deployed ${name === "" ? "anything" : `'${name}'`}\n`,
    );
  }
  const details = withHistory
    ? deployed.deployments.flatMap((each) => takenBackLines(each, paintFor(platform)))
    : [];
  for (const line of [...deployedLines(deployed, withHistory), ...details]) ui.out(`${line}\n`);
}

async function printLog(
  { flags, platform }: CommandContext,
  client: RpcClient,
  name: string,
  member: string,
): Promise<void> {
  const { ui } = platform;
  const log = await orFailIfUnsupported("Error querying agent", client.ask("deployed-log", { name, member }));
  if (readFormat(flags) === "json") return ui.out(`${goJson(log as unknown as JsonValue)}\n`);
  const { takenBack, output } = log;
  const identities = [log, ...takenBack ? [takenBack] : []].map(({ run }) => identityOf(run));
  const headOf = ({ run, output }: RunOutput, remark = "") => {
    const version = versionText({ ...run, ...labelField(identityOf(run), identities) });
    const silence = output === "" ? ". No output is recorded" : "";
    return printable`${name} ${version} on ${member}: ${runText(run)}${remark}${silence}\n`;
  };
  // Print only the last run to standard output, because scripts read it.
  if (takenBack !== undefined) {
    const lines = takenBack.output === "" ? [] : takenBack.output.trimEnd().split("\n");
    ui.err(headOf(takenBack, ". Taken back"));
    for (const line of quotedLines(lines, paintFor(platform))) ui.err(`${line}\n`);
  }
  ui.err(headOf(log));
  if (output !== "") ui.out(`${printableText(output.replace(/\n$/, ""))}\n`);
}
