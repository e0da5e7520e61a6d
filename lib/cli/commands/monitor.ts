/** Implements `serf monitor`, which streams a running agent's log and events. */
import { printableLines } from "../../base/printable.ts";
import type { EventRecord, RpcClient } from "../../rpc/rpc_client.ts";
import { type CommandContext, defineCommand, orFail } from "../command.ts";
import { flag } from "../flags.ts";
import { goLiteral } from "../../base/go_literal.ts";
import { interruptible } from "../interruptible.ts";
import { RPC_FLAGS, withClient } from "../rpc_options.ts";

/** Prints the agent's log and events until the user interrupts the command. */
export default defineCommand(
  {
    name: "monitor",
    args: "[options]",
    ignoresArguments: true,
    about: [
      "Shows a running agent's recent log lines, and then streams new lines and events as they occur. The " +
      "command can show more detail than the agent writes to its own log.",
    ],
    flags: [
      flag("log-level", "text", "=info", "The lowest level to show: trace, debug, info, warn or err.", [
        "trace",
        "debug",
        "info",
        "warn",
        "err",
      ]),
      ...RPC_FLAGS,
    ],
  },
  (context) =>
    interruptible(context.platform, () => 0, () => withClient(context, (client) => watch(client, context))),
);

async function watch(client: RpcClient, { flags, platform: { ui } }: CommandContext): Promise<number> {
  const show = (text: string) => {
    ui.out(text);
    // Exit when the reader closes the pipe, as in `serf monitor | head`.
    if (!ui.isOpen) client.close();
  };
  await orFail("Error starting stream", client.stream("*", (record) => show(eventText(record))));
  const level = flags.text("log-level") ?? "INFO";
  await orFail("Error starting monitor", client.monitor(level, (line) => show(`${printableLines(line)}\n`)));
  await client.closed;
  ui.out(
    "\nRemote side ended the monitor! This usually means that the\nremote side has exited or crashed.\n",
  );
  return 1;
}

function eventText(record: EventRecord): string {
  return "Event Info:\n" + Array.from(record, ([key, value]) => `\t${key}: ${goLiteral(value)}\n`).join("");
}
