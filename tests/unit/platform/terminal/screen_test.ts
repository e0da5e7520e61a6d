import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { DenoUi } from "../../../../lib/platform/terminal/deno_ui.ts";
import { type KeyInput, openScreen } from "../../../../lib/platform/terminal/screen.ts";
import { nextTurn } from "../../../lab/waiting.ts";

/** Standard input that gives these texts, and then ends. */
function keys(isTerminal: boolean, texts: string[], modes: boolean[]): KeyInput {
  return {
    isTerminal: () => isTerminal,
    setRaw: (mode) => void modes.push(mode),
    read: (bytes) => {
      const text = texts.shift();
      return Promise.resolve(text === undefined ? null : new TextEncoder().encodeInto(text, bytes).written);
    },
  };
}

Deno.test("openScreen() passes on keys and the end of the terminal, and restores everything once", async () => {
  const modes: boolean[] = [];
  const received: (string | null)[] = [];
  let output = "";
  const close = openScreen(
    (text) => void (output += text),
    (text) => void received.push(text),
    keys(true, ["q", "\x1b[A"], modes),
  );
  await nextTurn();
  deepEqual(received, ["q", "\x1b[A", null]);
  close();
  close();
  deepEqual(modes, [true, false]);
  equal(output, "\x1b[?1049h\x1b[?25l\x1b[?7l\x1b[?7h\x1b[?25h\x1b[?1049l");
});

Deno.test("openScreen() does not read an input that is not a terminal, such as /dev/null", async () => {
  const modes: boolean[] = [];
  const received: (string | null)[] = [];
  openScreen(() => {}, (text) => void received.push(text), keys(false, ["q"], modes))();
  await nextTurn();
  deepEqual([modes, received], [[], []]);
});

Deno.test("an error message closes the screen, so that it stays on the terminal", () => {
  let output = "";
  const terminal = {
    writeSync: (bytes: Uint8Array) => (output += new TextDecoder().decode(bytes), bytes.length),
    write: () => Promise.resolve(0),
  };
  const ui = new DenoUi(terminal, terminal);
  ui.openScreen(() => {});
  ui.err("internal error\n");
  ok(output.endsWith("\x1b[?1049linternal error\n"), output);
});
