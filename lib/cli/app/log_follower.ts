/** Implements `serf app logs -follow`. Each host has its own loop, which continues from a cursor in its journal. */
import { processIn } from "../../app/app.ts";
import type { LogsAnswer } from "../../app/journal.ts";
import { errorText } from "../../base/error_text.ts";
import { printableLine } from "../../base/printable.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { sleep } from "../../support/timing.ts";
import type { CommandContext } from "../command.ts";
import { connectToAgent } from "../rpc_options.ts";
import {
  type Answers,
  ask,
  askForHistory,
  HISTORY_LINES_MAX,
  mergedText,
  pageRequest,
  sourceWidth,
} from "./log_query.ts";

/** How often to look for new hosts, and to reconnect to the agent. */
const SCAN_MS = 1_000;
/** The usual pause between requests. Each request starts several processes on the host. */
const PAUSE_MS = 1_000;
/** The pause after a failed request, and between requests to a host that cannot wait for new lines. */
const POLL_MS = 5_000;
/** The pause before asking a host again that does not run the selected process. */
const RECHECK_MS = 30_000;
/** After this many full responses in a row, skip to the end of the log instead of falling further behind. */
const FULL_PAGES_MAX = 40;

interface Selection {
  readonly app: string;
  readonly process: string;
  readonly nodes: readonly string[];
  readonly exclude: readonly string[];
  /** Where the log of a host begins if the host appears later. */
  readonly sinceUs: number;
}

interface Host {
  readonly name: string;
  /** The last entry that was read. Without one, the log continues at `sinceUs`. */
  cursor?: string | undefined;
  sinceUs: number;
  fullPages: number;
  /** The processes in the last response. The cursor has moved past the lines of any others. */
  processes: readonly string[];
  /** The last problem that was reported, or "" if there is none. */
  problem: string;
}

export class LogFollower {
  /** One entry for each member that has had the application. */
  readonly #followed = new Set<string>();
  /** The selected hosts that were up at the last scan. */
  #live: ReadonlySet<string> = new Set();
  /** Undefined while the agent is unreachable. */
  #client: RpcClient | undefined;
  #width = 0;

  constructor(readonly context: CommandContext, client: RpcClient, readonly selection: Selection) {
    this.#client = client;
  }

  /** Runs until standard output is closed. @param printed the responses whose lines are already shown. */
  async run(printed: ReadonlyMap<string, LogsAnswer>): Promise<void> {
    const { ui, clock } = this.context.platform;
    for (const [name, answer] of printed) {
      if (answer.processes.some((process) => this.#isSelected(process))) void this.#follow(name, answer);
    }
    for (; ui.isOpen; await sleep(clock, SCAN_MS)) await this.#scan();
    this.#client?.close();
    this.#client = undefined;
  }

  #isSelected(process: string | undefined): boolean {
    return process !== undefined && ["", process].includes(this.selection.process);
  }

  async #scan(): Promise<void> {
    const { app, nodes } = this.selection;
    let client = this.#client;
    try {
      client ??= await connectToAgent(this.context);
      const { services } = await client.services("");
      if (this.#client === undefined) this.#warn("Reconnected to the agent");
      this.#client = client;
      const selected = services.filter(({ name }) => this.#isSelected(processIn(name, app)));
      const live = selected.flatMap(({ copies }) => copies).filter(({ state }) => state !== "down");
      this.#live = new Set(
        live.map(({ member }) => member).filter((name) => nodes.length === 0 || nodes.includes(name)),
      );
      for (const name of this.#live) if (!this.#followed.has(name)) void this.#follow(name);
    } catch (error) {
      if (this.#client !== undefined) {
        this.#warn(`Lost the connection to the agent (${errorText(error)}). Retrying`);
      }
      client?.close();
      this.#client = undefined;
    }
  }

  async #follow(name: string, printed?: LogsAnswer): Promise<void> {
    const { ui, clock } = this.context.platform;
    const host: Host = { name, sinceUs: this.selection.sinceUs, fullPages: 0, processes: [], problem: "" };
    this.#followed.add(name);
    let pauseMs = printed === undefined ? 0 : this.#advance(host, printed);
    while (ui.isOpen) {
      await sleep(clock, pauseMs);
      pauseMs = this.#client === undefined ? SCAN_MS : await this.#fetch(host, this.#client);
    }
  }

  /** Prints the host's next lines. @returns the pause before the next request. */
  async #fetch(host: Host, client: RpcClient): Promise<number> {
    const { app, process, exclude } = this.selection;
    const { name, cursor, sinceUs } = host;
    const search = { exclude, count: HISTORY_LINES_MAX };
    const page = cursor === undefined ? { sinceUs } : { cursor, isForward: true };
    const send = cursor === undefined && host.fullPages === 0 ? askForHistory : ask;
    const resultIn = ({ byMember, failures, interrupted, warnings }: Answers) => {
      if (interrupted.has(name)) return "it did not send its earlier lines";
      const isSilent = cursor === undefined && warnings.length > 0;
      return byMember.get(name) ?? failures.get(name) ?? (isSilent ? "it did not respond" : undefined);
    };
    const answer = await send(client, app, pageRequest(process, search, page), [name]).then(
      resultIn,
      errorText,
    );
    if (typeof answer !== "object") return await this.#onFailure(host, client, answer);
    const changed = new Set(host.processes).symmetricDifference(new Set(answer.processes));
    if (cursor !== undefined && [...changed].some((each) => this.#isSelected(each))) {
      this.#warn(
        `Lines from ${name} may be missing, because its list of processes changed. Use -since to see them`,
      );
    }
    const pauseMs = this.#advance(host, answer);
    if (answer.page?.hasGap) {
      this.#warn(`Lines from ${name} may be missing, because its journal has dropped older entries`);
    }
    if (answer.page && answer.isCut && cursor === undefined) {
      this.#warn(`Skipped lines from ${name} to catch up. Use -exclude, or journalctl on that host`);
    }
    this.context.platform.ui.out(mergedText([[name, answer]], Infinity, this.#width));
    return pauseMs;
  }

  /** @param why undefined if a followed host is silent, or a host has no handler. @returns the pause before the next request. */
  async #onFailure(host: Host, client: RpcClient, why: string | undefined): Promise<number> {
    const { ui, clock } = this.context.platform;
    const { name } = host;
    // If the local agent is the cause, the next scan reports that once for all hosts.
    await sleep(clock, 2 * SCAN_MS);
    if (this.#client !== client) return 0;
    if (why !== undefined) this.#report(host, `No log from ${name}: ${why}. Retrying`);
    // A member that declines its first request may just have a service with a similar name, such as `shop-db`.
    else if (host.cursor !== undefined) this.#report(host, `No response from ${name}. Retrying`);
    // A query for a member that is down would be gossiped to the whole cluster.
    while (ui.isOpen && !this.#live.has(name)) await sleep(clock, SCAN_MS);
    return why === undefined && host.cursor !== undefined ? 0 : POLL_MS;
  }

  /** Moves the host's position past the lines of a response. @returns the pause before the next request. */
  #advance(host: Host, { processes, lines, isCut, page }: LogsAnswer): number {
    const { name } = host;
    const width = sourceWidth(name, processes, this.selection.process);
    host.processes = processes;
    this.#width = Math.max(this.#width, width);
    if (lines.length > 0) host.sinceUs = lines.at(-1)!.atUs + 1;
    if (page === undefined) {
      this.#report(host, `Cannot follow ${name}. It does not run this process`);
      return RECHECK_MS;
    }
    const wasForward = host.cursor !== undefined;
    const isPolled = wasForward && !page.canWait;
    const advice = `To fix that, run this on that host: sudo serf app add ${this.selection.app}`;
    this.#report(
      host,
      isPolled ? `Lines from ${name} arrive only every ${POLL_MS / 1_000} s. ${advice}` : "",
    );
    host.fullPages = wasForward && isCut ? host.fullPages + 1 : 0;
    host.cursor = host.fullPages >= FULL_PAGES_MAX ? undefined : wasForward ? page.next : page.first;
    if (isCut || !wasForward) return 0;
    return isPolled ? POLL_MS : PAUSE_MS;
  }

  #report(host: Host, problem: string): void {
    if (problem !== host.problem) this.#warn(problem || `Now following ${host.name}`);
    host.problem = problem;
  }

  #warn(text: string): void {
    this.context.platform.ui.err(`${printableLine(text)}\n`);
  }
}
