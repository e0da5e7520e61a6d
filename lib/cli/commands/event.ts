/** Implements `serf event`, which broadcasts a user event to the cluster. */
import { CommandFailure, defineCommand, orFail } from "../command.ts";
import { flag } from "../flags.ts";
import { nameAndPayload, PAYLOAD_FLAG } from "../name_and_payload.ts";
import { eventFilterWarning, refuseEventFilter, refuseSeparateBoolean } from "../refusals.ts";
import { orFailIfUnsupported } from "../supported_agent.ts";
import { printable } from "../output.ts";
import { connectToStartingAgent, RPC_FLAGS, withClient } from "../rpc_options.ts";
import { requesterOf } from "../deploy/requester.ts";
import { checkPayload } from "../deploy/mistakes.ts";

/** Broadcasts a user event. The command does not wait until other members have received the event. */
export default defineCommand({
  name: "event",
  args: "[options] name payload",
  payloads: 2,
  // HashiCorp's Serf accepts `-coalesce false`, so it gets only a warning.
  refusals: [refuseEventFilter, (flags) => flags.bool("retain") ? refuseSeparateBoolean(flags) : undefined],
  about: [
    "Sends a user event to all members. Each agent runs the handlers that match the event's name. For " +
    "example, an event named 'deploy' triggers the handler 'user:deploy=/opt/deploy.sh'. The payload is " +
    "optional text that the handlers read from standard input.",
  ],
  flags: [
    flag(
      "coalesce",
      "bool",
      "=true/false",
      "If several events with the same name are sent within a few seconds, handlers receive only the last one. The default is true.",
    ),
    flag(
      "retain",
      "bool",
      "",
      "Also keep the event in the cluster, for hosts that miss it or join later. 'serf retained' lists the " +
        "events that are kept.",
    ),
    PAYLOAD_FLAG,
    ...RPC_FLAGS,
  ],
}, async (context) => {
  const { flags, platform: { ui } } = context;
  const { name, payload } = await nameAndPayload(context, "event");
  const coalesce = flags.bool("coalesce") ?? true;
  const retains = flags.bool("retain") ?? false;
  if (retains && !coalesce) {
    throw new CommandFailure("Retained events are always coalesced. Remove -coalesce=false");
  }
  if (retains) checkPayload(flags, payload, true);
  const warning = eventFilterWarning(flags);
  if (warning !== undefined) ui.err(`Warning: ${warning}\n`);
  const user = requesterOf(context.platform);
  return await withClient(context, async (client) => {
    if (retains) await orFailIfUnsupported("Error sending event", client.retain(name, payload, user));
    else await orFail("Error sending event", client.event({ name, payload, coalesce }));
    ui.out(printable`Event '${name}' dispatched! Coalescing enabled: ${coalesce}\n`);
    if (retains) ui.out("It is retained\n");
  }, connectToStartingAgent);
});
