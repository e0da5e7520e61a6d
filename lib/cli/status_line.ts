/** Displays a terminal status line that is updated in place, for example to show progress. */
import type { Ui } from "../platform/platform.ts";
import { fit } from "./paint.ts";

/** Moves the cursor to the start of the line, and clears the line. */
const CLEAR = "\r\x1b[K";

/**
 * The last line of the output, which can be replaced, for example to show progress. It is shown only in a terminal.
 * Call {@linkcode hide} before any other output.
 */
export class StatusLine {
  readonly #ui: Ui;
  readonly #afterClear: string;
  #isShown = false;

  /** @param afterClear written each time the line has been cleared. */
  constructor(ui: Ui, afterClear = "") {
    this.#ui = ui;
    this.#afterClear = afterClear;
  }

  /**
   * Replaces the line with `text`, and escapes control characters. "" shows no line. Shortens the text to the width of
   * the terminal, because {@linkcode CLEAR} clears only one line.
   */
  show(text: string): void {
    this.hide();
    if (text === "" || !this.#ui.isTerminal) return;
    this.#isShown = true;
    this.#ui.out(fit(text, this.#ui.size?.columns ?? Infinity, true));
  }

  hide(): void {
    if (this.#isShown) this.#ui.out(CLEAR + this.#afterClear);
    this.#isShown = false;
  }
}
