/** Implements `serf query`, which sends a query to the cluster and prints the responses. */
import type { QueryRecord } from "../../rpc/messages.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { PING_QUERY } from "../../serf/queries/internal_queries.ts";
import { isHandlerFailure } from "../../serf/queries/request_faults.ts";
import { type CommandContext, CommandFailure, defineCommand, orFail } from "../command.ts";
import { flag, type ParsedFlags } from "../flags.ts";
import { interruptible } from "../interruptible.ts";
import { nameAndPayload, PAYLOAD_FLAG } from "../name_and_payload.ts";
import { printable } from "../output.ts";
import { type AskedQuery, JsonAnswers, TextAnswers } from "../query_answers.ts";
import { AskedMembers } from "../query_progress.ts";
import { QueryProgressLine } from "../query_progress_line.ts";
import { refuseLateFilter } from "../refusals.ts";
import { FORMAT_FLAG, RPC_FLAGS, withClient } from "../rpc_options.ts";
import { parseTags } from "../tag_flags.ts";
import { checkUnanchoredFilters } from "../value_checks.ts";

const RELAY_FACTOR_MAX = 255;

/** Sends a query, and prints the responses until the query ends. */
export default defineCommand({
  name: "query",
  args: "[options] name payload",
  payloads: 2,
  refusals: [refuseLateFilter],
  about: [
    "Sends a query to all members, or only to those selected by -node and -tag, and prints their " +
    "responses. A member responds if it has a handler that matches the query's name. For example, the " +
    "handler 'query:load=uptime' answers a query named 'load'. The payload is optional text that the " +
    "handlers read from standard input.",
    "The query ends once the agent has heard from every member, or when the timeout expires. A member " +
    "without a matching handler reports that it has none. HashiCorp's original Serf stays silent instead, " +
    "in which case the query lasts until the timeout.",
  ],
  flags: [
    FORMAT_FLAG,
    flag("node", "list", "=NAME", "Query only this member. May be repeated."),
    {
      ...flag(
        "tag",
        "list",
        " key=regexp",
        "Query only members whose tag value contains a match for this regular expression. May be repeated, " +
          "in which case all the tags must match.",
      ),
      check: checkUnanchoredFilters,
    },
    flag(
      "timeout",
      "duration",
      '="15s"',
      "The maximum time to wait for responses, such as 15s. The default depends on the number of members.",
    ),
    flag("first", "bool", "", "End the query after the first response."),
    flag(
      "min",
      "int",
      "=N",
      "End the query after N responses. If fewer members respond, the query ends as usual, with exit code 0.",
    ),
    flag(
      "all",
      "bool",
      "",
      "Require a response from every queried member. If any members don't respond, print their names and " +
        "exit with code 1. A member with no matching handler counts as not responding.",
    ),
    flag(
      "no-ack",
      "bool",
      "",
      "Do not ask the members to confirm that they have received the query. This saves packets. The output then shows only responses.",
    ),
    flag(
      "relay-factor",
      "int",
      "",
      "The number of other members that also forward each response, in case the direct response is lost. " +
        "The maximum is 255.",
    ),
    PAYLOAD_FLAG,
    ...RPC_FLAGS,
  ],
}, async (context) => {
  const { flags, platform } = context;
  const tags = parseTags(flags.list("tag") ?? []);
  const { name, payload } = await nameAndPayload(context, "query");
  const relayFactor = flags.int("relay-factor") ?? 0;
  if (relayFactor < 0 || relayFactor > RELAY_FACTOR_MAX) {
    throw new CommandFailure(`Relay factor must be between 0 and ${RELAY_FACTOR_MAX}`);
  }
  const enough = enoughResponses(flags);
  const question = {
    name,
    payload: isNil(name, payload, flags) ? null : payload,
    filterNodes: flags.list("node") ?? [],
    filterTags: tags,
    requestAck: !(flags.bool("no-ack") ?? false),
    relayFactor,
    progress: platform.ui.isTerminal || (flags.bool("all") ?? false),
  };
  const onInterrupt = () => {
    // Finish the progress line, so that the shell prompt starts on a new line.
    if (platform.ui.isTerminal) platform.ui.out("\n");
    return 1;
  };
  return await interruptible(
    platform,
    onInterrupt,
    () => withClient(context, (client) => show(client, question, enough, context)),
  );
});

/**
 * Since 0.10.2, HashiCorp's agent tells nil from an empty payload, and passes the difference on to RPC clients. Like
 * HashiCorp's command, this one sends nil if the user gave no payload. A ping is refused unless its payload is nil.
 */
function isNil(name: string, payload: Uint8Array, flags: ParsedFlags): boolean {
  const isGiven = flags.rest.length > 1 || flags.text(PAYLOAD_FLAG.name) !== undefined;
  return payload.length === 0 && (!isGiven || name === PING_QUERY);
}

/** @returns the number of responses after which the query ends; Infinity without `-first` and `-min`. */
function enoughResponses(flags: ParsedFlags): number {
  const first = flags.bool("first") ?? false;
  const min = flags.int("min");
  const all = flags.bool("all") ?? false;
  if ([first, min !== undefined, all].filter(Boolean).length > 1) {
    throw new CommandFailure("Only one of -first, -min, or -all allowed");
  }
  if (min !== undefined && min < 1) throw new CommandFailure("-min must be at least 1");
  return first ? 1 : min ?? Infinity;
}

async function show(
  client: RpcClient,
  question: AskedQuery,
  enough: number,
  { flags, platform }: CommandContext,
): Promise<number> {
  const { ui } = platform;
  const format = flags.text("format") ?? "text";
  if (format !== "text" && format !== "json") throw new CommandFailure(`Invalid format: ${format}`);
  const answers = format === "text" ? new TextAnswers(question, ui) : new JsonAnswers(ui);
  const members = new AskedMembers(question.filterNodes);
  const progress = new QueryProgressLine(platform, () => members.progress);
  const { promise: done, resolve } = Promise.withResolvers<void>();
  let isOver = false;
  let lost: QueryRecord["lost"];
  const onRecord = (record: QueryRecord) => {
    if (isOver) return;
    progress.hide();
    // Near the end of a query, HashiCorp's agents can send records without a sender. Such records are ignored.
    if (record.from !== "" || record.type === "asked") {
      members.onRecord(record);
      answers.onRecord(record);
    }
    lost = record.lost;
    // `isOpen` is false after the reader has closed the pipe, as in `serf query | head -1`.
    isOver = record.type === "done" || members.responses >= enough || !ui.isOpen;
    if (isOver) resolve();
    else progress.show();
  };
  const timeoutNs = flags.durationNs("timeout") ?? 0n;
  await orFail("Error sending query", client.query(question, timeoutNs, onRecord));
  answers.onBegun();
  if (format === "text") progress.start();
  // If the agent closes the connection, the command succeeds with the responses that have arrived.
  await Promise.race([done, client.closed]);
  isOver = true;
  progress.stop();
  answers.onEnd(lost);
  for (const [from, why] of lost ?? []) ui.err(silenceText(from, why));
  if (flags.bool("all") !== true || members.fault === "") return 0;
  ui.err(printable`${members.fault}\n`);
  return 1;
}

function silenceText(from: string, why: string): string {
  return isHandlerFailure(why)
    ? printable`No response from '${from}': ${why}\n`
    : printable`The response from '${from}' was lost: ${why}\n`;
}
