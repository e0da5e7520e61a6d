/**
 * Makes sure that a script gets its whole input, or doesn't start. A script can outlive the agent, and would take the
 * end of a dead agent's pipe for the end of its input. So its shell first waits for one line, which the agent sends
 * together with a short input, or after it has written a long one to a file.
 */
import { concatBytes } from "../../base/bytes.ts";
import { shellWord } from "../../base/shell_command.ts";
import { createFile, removeQuietly, writeAll } from "../files/file_writing.ts";
import { systemTemporaryPath } from "../files/temporary_directory.ts";
import { absolutePath } from "../files/working_directory.ts";

/**
 * Every empty pipe takes this many bytes in one write. Most take more, but Linux shrinks a user's new pipes to one or
 * two pages once that user exceeds `pipe-user-pages-soft`. See pipe(7).
 */
const PIPE_BYTES_MIN = 4_096;
const NEWLINE = Uint8Array.of(0x0a);

export interface InputDelivery {
  /** Shell commands to run before the script. */
  readonly prelude: string;
  /** True if the script starts only once the result of {@linkcode prepare} is written. */
  readonly isGated: boolean;
  /** Returns what to write to the shell's standard input. Call it after the shell has started. Never rejects. */
  prepare(): Promise<Uint8Array>;
  /** Call this when the script has ended. */
  dispose(): void;
}

/**
 * @param directories where a long input may be stored, in order of preference.
 * @param mustWait true if the script must wait for its input even if that is empty.
 */
export function deliveryOf(
  input: Uint8Array,
  directories = inputDirectories,
  mustWait = false,
): InputDelivery {
  // On Windows, a script ends with the agent.
  if (input.length === 0 && !mustWait || Deno.build.os === "windows") return throughPipe("", input);
  if (input.length < PIPE_BYTES_MIN) return throughPipe("read -r _ || exit; ", concatBytes([NEWLINE, input]));
  return throughFile(input, directories());
}

/** Memory comes first, because a disk can be full or stalled, and keeps traces of a payload. */
function inputDirectories(): string[] {
  return [...Deno.build.os === "linux" ? ["/dev/shm"] : [], absolutePath(systemTemporaryPath())];
}

function throughPipe(prelude: string, bytes: Uint8Array): InputDelivery {
  return { prelude, isGated: prelude !== "", prepare: () => Promise.resolve(bytes), dispose() {} };
}

/**
 * The shell is running before the file exists, and deletes it before the script starts, or when the agent dies. The
 * line that it waits for is the file's index in `paths`, or `-` if no file could be written and the input follows.
 */
function throughFile(input: Uint8Array, directories: readonly string[]): InputDelivery {
  const name = `serf-input-${crypto.randomUUID()}`;
  const paths = directories.map((directory) => `${directory}/${name}`).filter((path) => shellWord(path));
  const words = paths.map((path) => shellWord(path));
  const cases = words.map((word, index) => `${index}) exec <${word};; `).join("");
  const prelude = `read -r SERF_INPUT || SERF_INPUT=; case $SERF_INPUT in ${cases}esac; ` +
    `command -p rm -f ${words.join(" ")} 2>/dev/null; [ -n "$SERF_INPUT" ] || exit 1; unset SERF_INPUT; `;
  let stored = Promise.resolve(-1);
  return {
    prelude,
    isGated: true,
    async prepare() {
      stored = storeInFirst(paths, input);
      const index = await stored;
      const line = new TextEncoder().encode(`${index < 0 ? "-" : index}\n`);
      return index < 0 ? concatBytes([line, input]) : line;
    },
    // The shell may have been killed before it deleted the file.
    dispose: () => void stored.then((index) => index < 0 ? undefined : removeQuietly(Deno, paths[index]!)),
  };
}

/** Writes the input to the first path that takes it. @returns that path's index, or -1. */
async function storeInFirst(paths: readonly string[], input: Uint8Array): Promise<number> {
  for (const [index, path] of paths.entries()) {
    try {
      const file = await createFile(Deno, path, 0o600);
      await writeAll(file, input).finally(() => file.close());
      return index;
    } catch {
      await removeQuietly(Deno, path);
    }
  }
  return -1;
}
