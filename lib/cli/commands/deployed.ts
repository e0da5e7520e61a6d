import { printableText } from "../../base/printable.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { type CommandContext, CommandFailure, defineCommand } from "../command.ts";
import { runText, versionText } from "../../deploy/model/run_text.ts";
import { deployedLines } from "../deploy/deployed_text.ts";
import { flag } from "../flags.ts";
import { orFailIfOlder } from "../newer_command.ts";
import { goJson, type JsonValue, printable, readFormat } from "../output.ts";
import { FORMAT_FLAG, RPC_FLAGS, withClient } from "../rpc_options.ts";

export default defineCommand({
  name: "deployed",
  args: "[options] [name]",
  about: [
    "Shows which version each host runs: the payload of its last roll-out, catch-up or event with each name, and the result. It asks all members, and names those that do not answer or are too old.",
  ],
  flags: [
    flag(
      "history",
      "bool",
      "",
      "Also show the earlier payloads of this name. Each host keeps its last 20 runs.",
    ),
    flag(
      "log",
      "text",
      "=MEMBER",
      "Print the output of this member's last run of the name. It needs the role write.",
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
  if (more.length > 0) throw new CommandFailure("Name at most one event, after the options");
  if (member !== undefined && withHistory) {
    throw new CommandFailure("-log shows only the last run. Leave out -history");
  }
  if (name === "" && (withHistory || member !== undefined)) {
    throw new CommandFailure(
      "Write the name of the event after the options. 'serf deployed' lists the names",
    );
  }
  return withClient(
    context,
    (client) =>
      member === undefined
        ? list(context, client, name, withHistory)
        : printLog(context, client, name, member),
  );
});

async function list(
  { flags, platform: { ui } }: CommandContext,
  client: RpcClient,
  name: string,
  withHistory: boolean,
): Promise<void> {
  const deployed = await orFailIfOlder("Error querying agent", client.ask("deployed", { name, withHistory }));
  if (readFormat(flags) === "json") return ui.out(`${goJson(deployed as unknown as JsonValue)}\n`);
  if (deployed.deployments.length === 0) {
    ui.err(
      printable`The hosts that have answered have not deployed ${name === "" ? "anything" : `'${name}'`}\n`,
    );
  }
  for (const line of deployedLines(deployed)) ui.out(`${line}\n`);
}

async function printLog(
  { flags, platform: { ui } }: CommandContext,
  client: RpcClient,
  name: string,
  member: string,
): Promise<void> {
  const log = await orFailIfOlder("Error querying agent", client.ask("deployed-log", { name, member }));
  if (readFormat(flags) === "json") return ui.out(`${goJson(log as unknown as JsonValue)}\n`);
  const { run, output } = log;
  ui.err(
    printable`${name} ${versionText(run)} on ${member}: ${runText(run)}${
      output === "" ? ". No output is recorded" : ""
    }\n`,
  );
  if (output !== "") ui.out(`${printableText(output.replace(/\n$/, ""))}\n`);
}
