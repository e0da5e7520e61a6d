/** Implements `serf app status`, which shows each host's version and the health of its processes. */
import { parseAppName } from "../../app/app.ts";
import { listNames } from "../../base/human_text.ts";
import { absentTexts } from "../../deploy/model/outcome.ts";
import { versionText } from "../../deploy/model/run_text.ts";
import type { CommandContext } from "../command.ts";
import { columnize, goJson, type JsonValue, nameCell, printable, readFormat } from "../output.ts";
import { withClient } from "../rpc_options.ts";
import { type AppHost, type AppState, askForApps } from "./app_state.ts";

const HEADERS = ["APP", "HOST", "VERSION", "DEPLOYMENT", "PROCESS", "HEALTH"];
const NONE_TEXT = "No applications found. Set one up with 'serf app add'";
const NONE_REACHABLE_TEXT =
  "No applications found on the reachable hosts. To see one whose hosts are down, use 'serf app status NAME'";

/** @param name "" for all applications. */
export function status(context: CommandContext, name: string): Promise<number> {
  const { flags, platform: { ui } } = context;
  const format = readFormat(flags);
  if (name !== "") parseAppName(name);
  return withClient(context, async (client) => {
    const { apps, deployed: { down, silent, cut } } = await askForApps(client, name);
    if (format === "json") return ui.out(`${goJson({ apps: apps.map(appJson), down, silent, cut })}\n`);
    const rows = [HEADERS, ...apps.flatMap(rowsOf)].map((cells) => cells.map(nameCell).join("|"));
    if (apps.length > 0) ui.out(`${columnize(rows)}\n`);
    else ui.err(`${down.length + silent.length === 0 ? NONE_TEXT : NONE_REACHABLE_TEXT}\n`);
    for (const text of absentTexts({ down, silent, older: [] })) ui.err(printable`${text}\n`);
    if (cut.length > 0) {
      ui.err(printable`The list is incomplete for ${listNames(cut)}. Use 'serf app status NAME'\n`);
    }
  });
}

function rowsOf({ name, hosts }: AppState): string[][] {
  return hosts.flatMap((host) => {
    const start = [name, host.member, host.run ? versionText(host.run) : "-", deploymentState(host)];
    const processes = host.processes.length > 0 ? host.processes : [{ name: "-", health: "unknown" }];
    return processes.map((process) => [...start, process.name, process.health]);
  });
}

function deploymentState({ run, hasAnswered }: AppHost): string {
  return run?.state ?? (hasAnswered ? "none" : "unknown");
}

function appJson({ name, hosts }: AppState): JsonValue {
  return {
    name,
    hosts: hosts.map((host) => ({
      member: host.member,
      version: host.run?.version ?? null,
      files: host.run?.files ?? null,
      deployment: deploymentState(host),
      processes: host.processes,
    })),
  };
}
