/** Implements `serf app logs`, which queries all members for an application's logs. */
import { parseAppName } from "../../app/app.ts";
import { LINES_MAX } from "../../app/journal.ts";
import { printableLine } from "../../base/printable.ts";
import { listNames } from "../../base/human_text.ts";
import { type CommandContext, CommandFailure } from "../command.ts";
import { withClient } from "../rpc_options.ts";
import { LogFollower } from "./log_follower.ts";
import {
  askForHistory,
  HISTORY_LINES_MAX,
  mergedText,
  pageRequest,
  type Request,
  sourceWidth,
} from "./log_query.ts";

export const DEFAULT_LINES = 50;

export async function logs(
  context: CommandContext,
  app: string,
  [process = ""]: readonly string[],
): Promise<number> {
  const { flags, platform: { ui, clock } } = context;
  parseAppName(app);
  const isFollowing = flags.bool("follow") || flags.bool("f");
  const sinceNs = flags.durationNs("since");
  if (sinceNs !== undefined && sinceNs <= 0) {
    throw new CommandFailure("-since must be positive, as in -since=10m");
  }
  const n = flags.int("n");
  if (n === 0 && !isFollowing) throw new CommandFailure("-n=0 shows only new lines, so it requires -follow");
  if (n !== undefined && (n < 0 || n > LINES_MAX)) {
    throw new CommandFailure(`-n must be from ${isFollowing ? 0 : 1} to ${LINES_MAX}`);
  }
  const count = n ?? (sinceNs === undefined ? DEFAULT_LINES : Infinity);
  const nodes = flags.list("node") ?? [];
  const exclude = flags.list("exclude") ?? [];
  if (exclude.includes("")) {
    throw new CommandFailure("-exclude cannot be empty, because that would hide every line");
  }
  const nowUs = Math.round(clock.wallMs() * 1_000);
  const sinceUs = sinceNs === undefined || count === 0 ? undefined : nowUs - Number(sinceNs / 1_000n);
  // Following continues from each host's last line, so fetch that line even if it won't be shown.
  const search = count === 0
    ? { exclude: [], count: 1 }
    : { exclude, count: Math.min(count, HISTORY_LINES_MAX) };
  const request: Request = isFollowing || sinceUs !== undefined
    ? pageRequest(process, search, { sinceUs: sinceUs ?? 0 })
    : exclude.length === 0
    ? { process, count }
    : { process, count: LINES_MAX, search };
  return await withClient(context, async (client) => {
    const answers = await askForHistory(client, app, request, nodes);
    const widths = Array.from(
      answers.byMember,
      ([name, { processes }]) => sourceWidth(name, processes, process),
    );
    if (count > 0) ui.out(mergedText(answers.byMember, count, isFollowing ? Math.max(0, ...widths) : 0));
    for (const warning of answers.warnings) ui.err(`${printableLine(warning)}\n`);
    const processes = new Set([...answers.byMember.values()].flatMap(({ processes }) => processes));
    if (processes.size === 0) throw new CommandFailure(`No host with the application ${app} responded`);
    if (process !== "" && !processes.has(process)) {
      throw new CommandFailure(
        `None of the hosts that responded runs ${process}. They run ${listNames([...processes])}`,
      );
    }
    if (!isFollowing) return;
    const selection = { app, process, nodes, exclude, sinceUs: sinceUs ?? nowUs };
    await new LogFollower(context, client, selection).run(answers.byMember);
  });
}
