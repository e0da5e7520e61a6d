/** Uploads the files specified with `-file` to the agent that will coordinate the rollout. */
import { listNames } from "../../base/human_text.ts";
import { shellWord } from "../../base/shell_command.ts";
import { faultOfFiles, PIECE_BYTES, sizeText } from "../../transfer/file_set.ts";
import type { FileInput } from "../../platform/platform.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { type CommandContext, CommandFailure, orFail } from "../command.ts";
import { flag, type FlagSpec, type ParsedFlags } from "../flags.ts";
import { printable, readFormat } from "../output.ts";
import { StatusLine } from "../status_line.ts";
import { ArchiveEnd } from "./archive_end.ts";

const STANDARD_INPUT = "-";
const PREFIX = "Error sending the files";
const PATTERN = /[*?]/;
const PATTERN_HINT =
  "-file does not support wildcards. Repeat it for each file, or pack the files into an archive";

export const FILE_FLAG: FlagSpec = {
  ...flag(
    "file",
    "list",
    "=PATH",
    "Send this file to the targets whose handler sets 'files'. Write 'NAME=PATH' to send it under a " +
      "different name, or 'NAME=-' to read it from standard input. May be repeated.",
    "file",
  ),
  isNeverPayload: true,
};

export const DROP_FLAG: FlagSpec = {
  ...flag(
    "drop",
    "list",
    "=NAME",
    "Remove this file or secret from the targets. Without this flag, a rollout that lacks a file of " +
      "their version is refused. May be repeated.",
  ),
  isNeverPayload: true,
};

export interface NamedInput {
  readonly name: string;
  readonly path: string;
  readonly input: FileInput;
}

/** Opens the files before contacting the agent, so that a wrong path fails immediately. */
export async function openFiles({ flags, platform, result }: CommandContext): Promise<NamedInput[]> {
  const files: NamedInput[] = [];
  for (const file of namedPaths(flags)) {
    const opened = platform.openInput(file.path).catch((error) =>
      Promise.reject(withShellHint(error, file.path))
    );
    files.push({ ...file, input: await orFail(PREFIX, opened) });
    if (!isNamedByDescriptor(file)) continue;
    result.warn(
      `the handler gets ${file.path} as a file named '${file.name}'. To choose a name, use -file=NAME=<(COMMAND) or -file=NAME=-`,
    );
  }
  return files;
}

/** Adds a hint if the path uses `~` or wildcards, which the shell doesn't expand after `-file=`. */
function withShellHint(error: Error, path: string): Error {
  if (path.startsWith("~")) {
    return new Error(`${error.message}. The shell did not expand the ~. Use $HOME instead`);
  }
  return PATTERN.test(path) ? new Error(`${error.message}. ${PATTERN_HINT}`) : error;
}

/** True for `-file=<(COMMAND)`, which the shell turns into a path such as /dev/fd/63, and for `-file=/dev/stdin`. */
function isNamedByDescriptor({ name, path }: Pick<NamedInput, "name" | "path">): boolean {
  return [`/dev/fd/${name}`, `/proc/self/fd/${name}`].includes(path) ||
    path === "/dev/stdin" && name === "stdin";
}

/** Uploads the files for the next rollout that `client` plans. */
export async function uploadFiles(
  { platform: { ui } }: CommandContext,
  client: RpcClient,
  files: readonly NamedInput[],
  { name, dryRun }: { readonly name: string; readonly dryRun: boolean },
): Promise<void> {
  if (files.length === 0) return;
  const status = new StatusLine(ui);
  try {
    const announced = files.map(({ name, input }) => ({ name, bytes: input.size ?? 0 }));
    await orFail(PREFIX, client.ask("upload-begin", { files: announced, name, dryRun }));
    for (const file of files) {
      const show = (bytes: number) =>
        ui.isTerminal && status.show(`Reading ${file.name} (${sizeText(bytes)})`);
      await orFail(PREFIX, uploadFile(client, file, show));
    }
  } finally {
    status.hide();
    for (const { input } of files) input.close();
  }
}

/**
 * If the `ssh` client of a cancelled job is killed, its input just ends. But sshd closes the output too, which only a
 * write can show. Call this once the input has been read.
 * @throws {CommandFailure} if some input came from a pipe, and nobody reads the output.
 */
export function checkPipes({ flags, platform: { ui } }: CommandContext, files: readonly NamedInput[]): void {
  const piped = [
    ...flags.text("payload-file") === STANDARD_INPUT ? ["the payload"] : [],
    ...files.filter(({ input }) => input.size === undefined).map(({ name }) => name),
  ];
  if (piped.length === 0) return;
  ui.out(readFormat(flags) === "json" ? "\n" : `Finished reading ${listNames(piped)}\n`);
  if (ui.isOpen) return;
  const text = `Nothing was deployed, because the output is closed, so ${
    listNames(piped)
  } may have been cut short. Run the command again`;
  // A failure's message goes to the closed output.
  ui.err(`${text}\n`);
  throw new CommandFailure(text);
}

/** Reads the next part while the agent stores the previous one. */
async function uploadFile(
  client: RpcClient,
  { name, path, input }: NamedInput,
  show: (bytes: number) => void,
): Promise<void> {
  let sent: Promise<unknown> = Promise.resolve();
  let total = 0;
  // The buffer can be reused, because the client copies the request before `ask` returns.
  const buffer = new Uint8Array(PIECE_BYTES);
  const archive = input.size === undefined ? new ArchiveEnd() : undefined;
  for (let count = PIECE_BYTES; count === PIECE_BYTES;) {
    [count] = await Promise.all([input.read(buffer), sent]);
    total += count;
    sent = client.ask("upload", { name, content: buffer.subarray(0, count) });
    show(total);
    await Promise.all([archive?.write(buffer.subarray(0, count)), archive && sent]);
  }
  await sent;
  const format = await archive?.cutFormat();
  if (format !== undefined) {
    throw new Error(
      `the ${format} data for ${name} is incomplete after ${
        sizeText(total)
      }. Check the command that writes to the pipe`,
    );
  }
  if (input.size === undefined && total === 0) {
    throw new Error(`the pipe for ${name} is empty. Check the command that writes to it`);
  }
  if (input.size !== undefined && (total !== input.size || await input.hasChanged())) {
    throw new Error(`${path} changed while it was being read. Try again once the file is complete`);
  }
}

/** The agent knows only the files' names, so put the user's paths into the commands that it suggests. */
export function withTypedFiles(text: string, flags: ParsedFlags): string {
  const typed = new Map((flags.list("file") ?? []).map((each) => [parseFile(each).name, shellWord(each)]));
  return text.replace(
    /-file=([\w.+@%~-]*[\w+@%~-])/g,
    (all, name) => typed.get(name) ? `-file=${typed.get(name)}` : all,
  );
}

function namedPaths(flags: ParsedFlags): Pick<NamedInput, "name" | "path">[] {
  const named = (flags.list("file") ?? []).map(parseFile);
  const paths = [flags.text("payload-file"), ...named.map(({ path }) => path)];
  if (paths.filter((path) => path === STANDARD_INPUT).length > 1) {
    throw new CommandFailure("Standard input can be read only once. Specify paths for the other inputs");
  }
  const pattern = named.find(({ name, path }) => PATTERN.test(name) && path.endsWith(name));
  if (pattern !== undefined) throw new CommandFailure(printable`${PREFIX}: ${pattern.path}: ${PATTERN_HINT}`);
  const fault = named.length === 0 ? "" : faultOfFiles(named.map(({ name }) => ({ name, bytes: 0 })), 0);
  if (fault !== "") throw new CommandFailure(printable`${PREFIX}: ${fault}`);
  return named;
}

/** Parses `[NAME=]PATH`. An equals sign after a slash is part of the path. */
function parseFile(text: string): Pick<NamedInput, "name" | "path"> {
  const [, name, path = ""] = /^(?:([^=/\\]*)=)?(.*)$/s.exec(text)!;
  if (path === "") throw new CommandFailure("-file has no path. Check for an unset shell variable");
  if (path === STANDARD_INPUT && name === undefined) {
    throw new CommandFailure("A file from standard input needs a name. Use -file=NAME=-");
  }
  return { name: name ?? path.split(/[/\\]/).findLast((part) => part !== "") ?? "", path };
}
