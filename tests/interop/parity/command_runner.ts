/** Runs each command line with both programs in both clusters, and compares the output. */
import { type CommandResult, runCommand } from "../../lab/agents.ts";
import { type Programs, undone } from "./differences.ts";

/** One command line and its options. */
export interface CommandLine {
  readonly args: readonly string[];
  /** Environment variables, for example the agent's address. */
  readonly env?: Record<string, string>;
  /** True if HashiCorp's output has a random order. The outputs are then sorted before the comparison. */
  readonly unordered?: boolean;
  /** True if a second run in one cluster would print something else. Each program then runs only in its own cluster. */
  readonly once?: boolean;
}

/** The networks of the two clusters. The command lines are written with the addresses of the other program's cluster. */
const THEIR_NET = "127.0.30.";
const OUR_NET = "127.0.31.";

/** Converts an address of the other program's cluster to one of ours. */
export function toOurAddresses(text: string): string {
  return text.replaceAll(THEIR_NET, OUR_NET);
}

/** Compares command lines, and collects the differences. */
export class CommandParity {
  readonly #helps = new Map<string, string[]>();
  readonly #failures: string[] = [];
  #compared = 0;

  /** @param hasClusters false if no agent runs. Then each line runs only once with each program. */
  constructor(readonly programs: Programs, readonly hasClusters = true) {}

  /** The number of compared lines. */
  get compared(): number {
    return this.#compared;
  }

  /** @returns the help texts of both programs, ours first. */
  async help(command: string): Promise<string[]> {
    let helps = this.#helps.get(command);
    if (helps === undefined) {
      const { ours, theirs } = this.programs;
      const texts = await Promise.all([ours, theirs].map((program) => runCommand(program, [command, "-h"])));
      helps = texts.map((result) => (result.stdout + result.stderr).trimEnd());
      this.#helps.set(command, helps);
    }
    return helps;
  }

  /** Runs the lines in order, because a line can depend on the lines before it. */
  async compare(lines: readonly CommandLine[]): Promise<void> {
    for (const line of lines) {
      if (this.programs.differences.omitted?.includes(line.args.join(" "))) continue;
      this.#compared++;
      const difference = await this.#differenceOf(line);
      if (difference !== undefined) this.#failures.push(difference);
    }
  }

  /** Fails if there are differences. */
  finish(): void {
    if (this.#failures.length === 0) return;
    throw new Error(
      `${this.#failures.length} of ${this.#compared} differ:\n\n${this.#failures.join("\n\n")}`,
    );
  }

  /** The other program in its own cluster is the reference for the three other combinations. */
  async #differenceOf(line: CommandLine): Promise<string | undefined> {
    const { ours, theirs } = this.programs;
    const inOurs = {
      ...line,
      args: line.args.map(toOurAddresses),
      env: mapped(line.env ?? {}, toOurAddresses),
    };
    const [atTheirs, atOurs] = await Promise.all([
      this.#outputs(line, line.once ? [theirs] : [theirs, ours]),
      this.#outputs(inOurs, !this.hasClusters ? [] : line.once ? [ours] : [theirs, ours]),
    ]);
    const right = atTheirs.get(theirs);
    const different = ([["their", atTheirs], ["our", atOurs]] as const).flatMap(([whose, outputs]) =>
      [...outputs].filter(([, shown]) => shown !== right).map(([program, shown]) =>
        `--- ${program}, ${whose} agents\n${shown}`
      )
    );
    if (different.length === 0) return undefined;
    const words = line.args.map((arg) => JSON.stringify(arg)).join(" ");
    return [`serf ${words}`, `--- ${theirs}, their agents\n${right}`, ...different].join("\n");
  }

  /** Runs a line with one program after the other. */
  async #outputs(line: CommandLine, programs: readonly string[]): Promise<Map<string, string>> {
    const outputs = new Map<string, string>();
    for (const program of programs) {
      const result = await runCommand(program, line.args, { env: line.env ?? {} });
      outputs.set(program, await this.#comparable(result, line));
    }
    return outputs;
  }

  /** The output and the exit code of a command, as one text. */
  async #comparable(result: CommandResult, line: CommandLine): Promise<string> {
    const channels = [];
    // Our program prints requested help on standard output, HashiCorp's on standard error.
    const isHelp = line.args.some((arg) => ["-h", "-help", "--help"].includes(arg));
    const shown = isHelp
      ? [["output", result.stdout + result.stderr]] as const
      : [["stdout", result.stdout], ["stderr", result.stderr]] as const;
    for (const [name, text] of shown) {
      const comparable = undone(await this.#withoutHelp(text), this.programs.differences.commands);
      channels.push(`${name}: ${line.unordered === true ? sortedBlocks(comparable) : comparable}`);
    }
    return `exit code ${result.code}\n${channels.join("\n")}`;
  }

  async #withoutHelp(text: string): Promise<string> {
    const usage = /Usage: serf ([a-z-]+)/.exec(text)?.[1];
    if (usage === undefined) return text;
    return (await this.help(usage)).reduce((rest, help) => rest.replace(help, `<help of ${usage}>`), text);
  }
}

function mapped(
  record: Readonly<Record<string, string>>,
  change: (value: string) => string,
): Record<string, string> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, change(value)]));
}

/** Sorts the members of JSON by name, the rows of a table, and the tags within a row. */
function sortedBlocks(text: string): string {
  if (text.startsWith("{")) {
    const value = JSON.parse(text) as { members: { name: string }[] };
    value.members.sort((a, b) => (a.name < b.name ? -1 : 1));
    return JSON.stringify(value, null, 2);
  }
  const rows = text.trimEnd().split("\n").map((row) => row.split(/ +/).map(sortedTags).join("  "));
  return rows.sort().join("\n");
}

function sortedTags(cell: string): string {
  return cell.split(",").sort().join(",");
}
