/** Reads a key or secret from the terminal with echo turned off, so that it does not appear in the scrollback. */
import type { KeyInput } from "./screen.ts";

const CTRL_C = "\x03";
const CTRL_D = "\x04";
const CTRL_U = "\x15";
const BACKSPACES = "\x08\x7f";

/**
 * Reads until Enter. Line breaks before the text, and those inside a paste that arrives in one piece, are dropped.
 * Otherwise the rest of the paste would go to the shell.
 * @param show writes to the terminal.
 * @throws {Error} after Ctrl-C, and for more than `lengthMax` characters.
 */
export async function readHidden(
  prompt: string,
  lengthMax: number,
  input: Omit<KeyInput, "isTerminal">,
  show: (text: string) => void,
): Promise<string> {
  const bytes = new Uint8Array(lengthMax);
  const decoder = new TextDecoder();
  input.setRaw(true);
  try {
    show(prompt);
    for (let line = ""; line.length <= lengthMax;) {
      const count = await input.read(bytes);
      const keys = count === null ? CTRL_D : decoder.decode(bytes.subarray(0, count), { stream: true });
      for (const key of keys) {
        if (key === CTRL_C) throw new Error("interrupted");
        if (key === CTRL_D) return line;
        if (key === CTRL_U) line = "";
        else if (BACKSPACES.includes(key)) line = line.slice(0, -1);
        else if (key >= " ") line += key;
      }
      if (/[\r\n]$/.test(keys) && line.trim() !== "") return line;
    }
    throw new Error(`the line is longer than ${lengthMax} bytes`);
  } finally {
    input.setRaw(false);
    show("\n");
  }
}
