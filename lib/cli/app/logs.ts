/** Implements `serf app logs`, which queries all members for an application's logs. */
import { logsQueryOf, parseAppName } from "../../app/app.ts";
import {
  isExcluded,
  LINES_MAX,
  type LogLine,
  LOGS_ANSWER,
  type LogsAnswer,
  type LogsRequest,
  plainText,
} from "../../app/journal.ts";
import { attempt } from "../../base/attempt.ts";
import { printableLine } from "../../base/printable.ts";
import { readStored } from "../../base/schema.ts";
import { listNames } from "../../base/human_text.ts";
import type { QueryRecord } from "../../rpc/messages.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { type CommandContext, CommandFailure, orFail } from "../command.ts";
import { withClient } from "../rpc_options.ts";

export const DEFAULT_LINES = 50;
const TIMEOUT_NS = 10_000_000_000n;

/** Collects the members' replies to the query. Each collection holds at most one entry per member. */
class Answers {
  readonly byMember = new Map<string, LogsAnswer>();
  readonly #asked: Set<string>;
  /** The members that don't have the application. */
  readonly #declined = new Set<string>();
  readonly #failures = new Map<string, string>();
  readonly #search: LogsRequest["search"];

  /** @param named the members given with `-node`. A reply is expected from each, even if no such member exists. */
  constructor(named: readonly string[], search: LogsRequest["search"]) {
    this.#asked = new Set(named);
    this.#search = search;
  }

  onRecord({ type, from, payload, names = [], lost = new Map() }: QueryRecord): void {
    for (const name of names) this.#asked.add(name);
    for (const [name, why] of lost) this.#failures.set(name, why);
    if (type === "decline") this.#declined.add(from);
    if (type !== "response") return;
    const answer = readStored(LOGS_ANSWER, attempt(() => JSON.parse(new TextDecoder().decode(payload))));
    if (answer === undefined) this.#failures.set(from, "its response is not a log");
    else this.byMember.set(from, this.#filtered(answer));
  }

  /** Applies `-exclude` locally, because hosts older than 1.8.0 ignore it and send as many lines as they can. */
  #filtered(answer: LogsAnswer): LogsAnswer {
    if (this.#search === undefined) return answer;
    const { exclude, count } = this.#search;
    const lines = answer.lines.filter(({ text }) => !isExcluded(text, exclude));
    return {
      ...answer,
      lines,
      isCut: lines.length < count && (answer.isCut || answer.lines.length >= LINES_MAX),
    };
  }

  /** Describes why log lines may be missing. */
  get warnings(): string[] {
    const silent = [...this.#asked].filter((name) =>
      !this.byMember.has(name) && !this.#declined.has(name) && !this.#failures.has(name)
    );
    return [
      ...silent.length === 0 ? [] : [`No response from ${listNames(silent)}`],
      ...Array.from(this.#failures, ([name, why]) => `No log from ${name}: ${why}`),
      ...[...this.byMember].filter(([, { isCut }]) => isCut).map(([name, { lines }]) =>
        this.#search === undefined
          ? `Only the last ${lines.length} lines from ${name} fit in its response. Use journalctl on that host`
          : `Older lines from ${name} may be missing, because it sent only part of its log. Use journalctl on that host`
      ),
    ];
  }
}

export async function logs(
  context: CommandContext,
  app: string,
  [process = ""]: readonly string[],
): Promise<number> {
  const { flags, platform: { ui } } = context;
  const name = logsQueryOf(parseAppName(app));
  const count = flags.int("n") ?? DEFAULT_LINES;
  if (count < 1 || count > LINES_MAX) throw new CommandFailure(`-n must be from 1 to ${LINES_MAX}`);
  const nodes = flags.list("node") ?? [];
  const exclude = flags.list("exclude") ?? [];
  if (exclude.includes("")) {
    throw new CommandFailure("-exclude cannot be empty, because that would hide every line");
  }
  const request = exclude.length === 0
    ? { process, count }
    : { process, count: LINES_MAX, search: { exclude, count } };
  return await withClient(context, async (client) => {
    const answers = await ask(client, name, request, nodes);
    ui.out(mergedText(answers.byMember, count));
    for (const warning of answers.warnings) ui.err(`${printableLine(warning)}\n`);
    const processes = new Set([...answers.byMember.values()].flatMap(({ processes }) => processes));
    if (processes.size === 0) throw new CommandFailure(`No host with the application ${app} responded`);
    if (process !== "" && !processes.has(process)) {
      throw new CommandFailure(
        `None of the hosts that responded runs ${process}. They run ${listNames([...processes])}`,
      );
    }
  });
}

async function ask(
  client: RpcClient,
  name: string,
  request: Omit<LogsRequest, "isExplanation">,
  nodes: readonly string[],
): Promise<Answers> {
  const query = {
    name,
    payload: new TextEncoder().encode(JSON.stringify(request)),
    filterNodes: nodes,
    filterTags: new Map(),
    requestAck: false,
    relayFactor: 0,
    progress: true,
  };
  const answers = new Answers(nodes, request.search);
  const { promise: done, resolve } = Promise.withResolvers<void>();
  const onRecord = (record: QueryRecord) => {
    answers.onRecord(record);
    if (record.type === "done") resolve();
  };
  await orFail("Error requesting the logs", client.query(query, TIMEOUT_NS, onRecord));
  await Promise.race([done, client.closed]);
  return answers;
}

function mergedText(byMember: ReadonlyMap<string, LogsAnswer>, count: number): string {
  const lines = [...byMember]
    .flatMap(([member, { lines }]) => lines.map((line) => ({ ...line, source: `${member} ${line.process}` })))
    .sort((a, b) => a.atUs - b.atUs).slice(-count);
  const width = Math.max(0, ...lines.map(({ source }) => source.length));
  return lines.map((line) =>
    `${printableLine(`${timeText(line)}  ${line.source.padEnd(width)}  ${plainText(line.text)}`)}\n`
  )
    .join("");
}

function timeText({ atUs }: LogLine): string {
  return attempt(() => new Date(atUs / 1_000).toISOString()) ?? "?";
}
