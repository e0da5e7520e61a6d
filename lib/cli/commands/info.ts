/** Implements `serf info`, which prints an agent's runtime statistics. */
import { compareBytewise, goTrim } from "../../base/go_text.ts";
import { defineCommand, orFail } from "../command.ts";
import { goJson } from "../go_json.ts";
import { printable, readFormat } from "../output.ts";
import { FORMAT_FLAG, RPC_FLAGS, withPipelinedClient } from "../rpc_options.ts";

type Stats = ReadonlyMap<string, ReadonlyMap<string, string>>;

export default defineCommand({
  name: "info",
  args: "[options]",
  ignoresArguments: true,
  about: ["Prints an agent's runtime statistics."],
  flags: [FORMAT_FLAG, ...RPC_FLAGS],
}, (context) =>
  withPipelinedClient(context, async (client) => {
    const stats = await orFail("Error querying agent", client.stats());
    const format = readFormat(context.flags);
    context.platform.ui.out((format === "json" ? goJson(stats) : statsText(stats)) + "\n");
  }));

function statsText(stats: Stats): string {
  return goTrim(
    sorted(stats).map(([section, values]) =>
      printable`${section}:\n` +
      sorted(values).map(([key, value]) => printable`\t${key} = ${value}\n`).join("")
    ).join(""),
  );
}

function sorted<T>(map: ReadonlyMap<string, T>): [string, T][] {
  return [...map].sort(([a], [b]) => compareBytewise(a, b));
}
