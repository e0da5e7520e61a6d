/**
 * Displays the progress line of `serf query`. Behind `docker exec -it` or `ssh -t`, a script reads the terminal's output,
 * so the line must not damage the lines around it.
 */
import { Timer } from "../base/timer_heap.ts";
import type { ClientPlatform } from "../platform/platform.ts";
import { StatusLine } from "./status_line.ts";

/** A query that ends sooner prints no progress. */
const QUIET_MS = 1_000;
/** Moves the cursor up, and back down with a newline. The screen doesn't change, but a script sees the line end. */
const END_LINE = "\x1b[A\n";

type Screen = Pick<ClientPlatform, "ui" | "clock">;

export class QueryProgressLine {
  readonly #screen: Screen;
  readonly #status: StatusLine;
  readonly #text: () => string;
  readonly #timer = new Timer(() => {
    this.#isDue = true;
    this.show();
  });
  #isDue = false;

  constructor(screen: Screen, text: () => string) {
    this.#screen = screen;
    this.#status = new StatusLine(screen.ui, END_LINE);
    this.#text = text;
  }

  /** Shows the line after {@linkcode QUIET_MS}. Until then, {@linkcode show} does nothing. */
  start(): void {
    const { ui, clock } = this.#screen;
    if (ui.isTerminal) clock.arm(this.#timer, QUIET_MS);
  }

  show(): void {
    if (this.#isDue) this.#status.show(this.#text());
  }

  /** Call this before any other output. */
  hide(): void {
    this.#status.hide();
  }

  stop(): void {
    this.#screen.clock.disarm(this.#timer);
    this.hide();
  }
}
