/**
 * Relays standard input and output for the command started by `serf app run`.
 *
 * The command runs as the application's user. Inheriting the streams from root would cause two problems:
 * - Opening `/dev/stdout` would fail, because root owns the underlying file or pipe.
 * - The application could keep the terminal open and read whatever root types later.
 */
import { attempt } from "../../base/attempt.ts";
import { errorText } from "../../base/error_text.ts";
import { positionOfInput } from "./input_position.ts";

export interface Started {
  readonly child: Deno.ChildProcess;
  /** Call this once the command's unit has stopped. @returns an error message if any data was lost. */
  finish(): Promise<string | undefined>;
}

const READABLE_BY_ALL = 0o004;
const INPUT_PATH = /\/dev\/stdin|\/fd\/0/;
const CHUNK_BYTES = 64 * 1024;

/**
 * Runs as root to let other users reopen the standard pipes, then execs `systemd-run`. The wider permissions are safe,
 * because only a process that already has access to an anonymous pipe can reopen it. The caller's input pipe is passed
 * on directly, because relaying it would consume input that the command doesn't read.
 */
const OPEN_PIPES = `allow() { case $(readlink /proc/$$/fd/$1) in pipe:*) chmod "$2" /proc/$$/fd/$1 ;; esac; }
allow 0 o+r; allow 1 o+w; allow 2 o+w
exec systemd-run "$@"`;

export function hasTerminal(): boolean {
  return [Deno.stdin, Deno.stdout, Deno.stderr].every((stream) => stream.isTerminal());
}

/**
 * @param args the arguments for `systemd-run`, which creates its own terminal if {@linkcode hasTerminal} is true.
 * @param command the user's command, which is also part of `args`.
 */
export function startUnit(args: readonly string[], command: readonly string[]): Started {
  const env = { SYSTEMD_ADJUST_TERMINAL_TITLE: "0", SYSTEMD_TINT_BACKGROUND: "0" };
  if (hasTerminal()) {
    const child = new Deno.Command("systemd-run", { args: [...args], env }).spawn();
    return { child, finish: () => Promise.resolve(undefined) };
  }
  const [input, output, errors] = [0, 1, 2].map((fd) => attempt(() => Deno.statSync(`/proc/self/fd/${fd}`)));
  // A pipe is not seekable, so pipe the input file only if the command's arguments show that it will reopen its input.
  const needsCopy = input?.isFile === true && (input.mode! & READABLE_BY_ALL) === 0 &&
    command.some((word) => INPUT_PATH.test(word));
  // With `2>&1`, use a single pipe for both streams to keep the lines in order.
  const isMerged = output !== undefined && output.dev === errors?.dev && output.ino === errors.ino;
  const child = new Deno.Command("/bin/sh", {
    args: ["-c", `${isMerged ? "exec 2>&1\n" : ""}${OPEN_PIPES}`, "serf", ...args],
    env,
    stdin: Deno.stdin.isTerminal() ? "null" : needsCopy ? "piped" : "inherit",
    stdout: "piped",
    stderr: isMerged ? "null" : "piped",
  }).spawn();
  const endInput = needsCopy ? feedFile(child) : undefined;
  const copies = [copy(child.stdout, Deno.stdout), ...isMerged ? [] : [copy(child.stderr, Deno.stderr)]];
  const finish = async () =>
    (await Promise.all([endInput?.(), ...copies])).find((fault) => fault !== undefined);
  return { child, finish };
}

/** If the reader exits, the pipe closes and the command gets SIGPIPE as usual. */
function copy(from: ReadableStream<Uint8Array>, to: typeof Deno.stdout): Promise<string | undefined> {
  return from.pipeTo(to.writable, { preventClose: true, preventAbort: true }).then(
    () => undefined,
    (error) =>
      error instanceof Deno.errors.BrokenPipe ? undefined : `Error writing the output: ${errorText(error)}`,
  );
}

/**
 * Pipes the file on standard input to the command, without changing the caller's file offset.
 * @returns a function that stops copying and advances the offset by the number of bytes that the command read. A shell
 *   loop that reads the same file then resumes at the right place.
 */
function feedFile(child: Deno.ChildProcess): () => Promise<string | undefined> {
  // This fails only if the child has already exited.
  const unread = attempt(() => Deno.openSync(`/proc/${child.pid}/fd/0`));
  const writer = child.stdin.getWriter();
  let [sentBytes, isOver] = [0, unread === undefined];
  const send = async () => {
    using file = await Deno.open("/proc/self/fd/0");
    await file.seek(positionOfInput(), Deno.SeekMode.Start);
    const buffer = new Uint8Array(CHUNK_BYTES);
    while (!isOver) {
      const length = await file.read(buffer);
      if (length === null) return;
      await writer.write(buffer.slice(0, length));
      sentBytes += length;
    }
  };
  const sent = send().then(() => undefined, (error) => `Error reading the input: ${errorText(error)}`)
    .finally(() => writer.close().catch(() => {}));
  return async () => {
    isOver = true;
    let unreadBytes = 0;
    for await (const chunk of unread?.readable ?? []) unreadBytes += chunk.length;
    const fault = await sent;
    // Deno cannot seek in its standard input.
    const args = ["bs=1", `skip=${Math.max(0, sentBytes - unreadBytes)}`, "count=0"];
    await new Deno.Command("dd", { args, stdin: "inherit" }).output();
    return fault;
  };
}
