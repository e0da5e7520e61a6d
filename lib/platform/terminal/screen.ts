/** Manages the terminal's alternate screen for commands that have a full-screen display. */

/** Escape sequences that switch to the alternate screen, hide the cursor and turn off line wrapping. */
const OPEN = "\x1b[?1049h\x1b[?25l\x1b[?7l";
const CLOSE = "\x1b[?7h\x1b[?25h\x1b[?1049l";

/** Standard input, or an object that replaces it in tests. */
export type KeyInput = Pick<typeof Deno.stdin, "isTerminal" | "setRaw" | "read">;

/**
 * See `Ui.openScreen` in platform.ts.
 * @param write writes to the terminal.
 */
export function openScreen(
  write: (text: string) => void,
  onInput: (text: string | null) => void,
  input: KeyInput = Deno.stdin,
): () => void {
  const hasKeys = input.isTerminal();
  let isOpen = true;
  if (hasKeys) {
    input.setRaw(true);
    void readKeys(input, (text) => isOpen && onInput(text));
  }
  write(OPEN);
  return () => {
    if (!isOpen) return;
    isOpen = false;
    write(CLOSE);
    try {
      if (hasKeys) input.setRaw(false);
    } catch {
      // The terminal is closed.
    }
  };
}

async function readKeys(input: KeyInput, onInput: (text: string | null) => void): Promise<void> {
  const decoder = new TextDecoder();
  const bytes = new Uint8Array(1024);
  for (;;) {
    // A terminal that is closed gives an error or the end of the input.
    const length = await input.read(bytes).catch(() => null);
    if (length === null) return onInput(null);
    onInput(decoder.decode(bytes.subarray(0, length), { stream: true }));
  }
}
