/**
 * Implements `serf retained`, which lists or deletes retained values. A retained value is an event payload that the
 * cluster keeps for hosts that missed the event.
 */
import { printableLine } from "../../base/printable.ts";
import { ageText } from "../../base/human_text.ts";
import type { RetainedValue } from "../../retained/listing.ts";
import { CommandFailure, defineCommand } from "../command.ts";
import { flag } from "../flags.ts";
import { goJson } from "../go_json.ts";
import { orFailIfUnsupported } from "../supported_agent.ts";
import { columnize, nameCell, printable, readFormat } from "../output.ts";
import { shortPayload, wholePayload } from "../deploy/retained_text.ts";
import { FORMAT_FLAG, RPC_FLAGS, withClient } from "../rpc_options.ts";

export default defineCommand({
  name: "retained",
  args: "[options] [name]",
  about: [
    "Lists the retained values. A retained value is the payload that the cluster keeps for an event name, " +
    "so that new and returning hosts can catch up. Set it with 'serf event -retain' or " +
    "'serf rollout -retain'. Later rollouts to all hosts replace it. If you give an event name, the " +
    "command prints just that event's payload, in full.",
  ],
  flags: [
    flag(
      "delete",
      "text",
      "=NAME",
      "Delete this retained value from the whole cluster. This does not run any handlers.",
    ),
    FORMAT_FLAG,
    ...RPC_FLAGS,
  ],
}, (context) => {
  const { flags, platform: { ui, clock }, result } = context;
  const format = readFormat(flags);
  const [name, ...more] = flags.rest;
  const deleted = flags.text("delete");
  if (more.length > 0 || name !== undefined && deleted !== undefined) {
    throw new CommandFailure("Too many arguments. Specify at most one event name, after the options");
  }
  const missing = (name: string) =>
    new CommandFailure(printable`No value is retained for '${name}'. Run 'serf retained' to list all values`);
  return withClient(context, async (client) => {
    if (deleted !== undefined) {
      if (!await orFailIfUnsupported("Error deleting the value", client.deleteRetained(deleted))) {
        throw missing(deleted);
      }
      result.say(printable`Deleted the retained value '${deleted}'`);
      return void result.end(0);
    }
    const all = await orFailIfUnsupported("Error querying agent", client.retained());
    const values = all.filter((value) => name === undefined || value.name === name);
    if (name !== undefined && values.length === 0) throw missing(name);
    if (format === "json") ui.out(`${goJson({ values })}\n`);
    else if (values.length === 0) ui.err("No value is retained\n");
    else if (name === undefined) {
      ui.out(`${columnize(values.map((value) => rowOf(value, clock.wallMs())))}\n`);
    } else {
      const lines = wholePayload(values[0]!).split("\n");
      ui.out(`${lines.map((line) => ui.isTerminal ? printableLine(line) : line).join("\n")}\n`);
    }
  });
}, { hasJsonFailures: true });

function rowOf(value: RetainedValue, nowMs: number): string {
  return [value.name, shortPayload(value), `from ${value.from}, ${ageText(nowMs - value.atMs)}`].map(nameCell)
    .join("|");
}
