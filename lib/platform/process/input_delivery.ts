/**
 * Makes sure that a script gets its whole input, or doesn't start. A script can outlive the agent, and would take the
 * end of a dead agent's pipe for the end of its input.
 */
import { attempt } from "../../base/attempt.ts";
import { concatBytes, NO_BYTES } from "../../base/bytes.ts";
import { shellWord } from "../../base/shell_command.ts";

/** An empty pipe takes this many bytes in one write, which no signal interrupts. */
const PIPE_BYTES = Deno.build.os === "linux" ? 65_536 : 16_384;
/** The shell consumes exactly the newline that precedes the input. */
const AWAIT_INPUT = "read -r _ || exit; ";

export interface InputDelivery {
  /** Shell commands to run before the script. */
  readonly prelude: string;
  /** What to write to the shell's standard input. */
  readonly piped: Uint8Array;
  /** True if the script starts only once {@linkcode piped} is written. */
  readonly isGated: boolean;
  /** Call this when the script has ended. */
  dispose(): void;
}

export function deliveryOf(input: Uint8Array): InputDelivery {
  // On Windows, a script ends with the agent.
  if (input.length === 0 || Deno.build.os === "windows") {
    return { prelude: "", piped: input, isGated: false, dispose() {} };
  }
  const inFile = input.length < PIPE_BYTES ? undefined : attempt(() => throughFile(input));
  return inFile ??
    { prelude: AWAIT_INPUT, piped: concatBytes([Uint8Array.of(0x0a), input]), isGated: true, dispose() {} };
}

/** For a member event about hundreds of members. @throws {Error} if there is no writable temporary directory. */
function throughFile(input: Uint8Array): InputDelivery {
  const path = Deno.makeTempFileSync({ prefix: "serf-input-" });
  const dispose = () => void Deno.remove(path).catch(() => {});
  try {
    Deno.writeFileSync(path, input);
    const word = shellWord(path);
    if (word === undefined) throw new Error("the path cannot be quoted");
    return { prelude: `exec <${word}; `, piped: NO_BYTES, isGated: false, dispose };
  } catch (error) {
    dispose();
    throw error;
  }
}
