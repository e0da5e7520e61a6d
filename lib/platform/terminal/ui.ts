/** Defines the interface through which commands print output and interact with the terminal. */

/** Standard output and standard error. Never throws: a closed pipe ends the output, not the program. */
export interface Ui {
  /**
   * Writes text without adding a newline. Blocks until the whole text is written. After a call of {@linkcode queueOut},
   * it never blocks.
   */
  out(text: string): void;
  err(text: string): void;
  /**
   * Makes {@linkcode out} and {@linkcode err} non-blocking. If the reader is too slow, texts are dropped. When the reader
   * continues, it receives a line with the number of dropped texts.
   */
  queueOut(): void;
  /** Waits until the queue is written, at most for a second. */
  flush(): Promise<void>;
  /** How long the current queued write has been running, in milliseconds; 0 or undefined if there is none. */
  readonly waitingMs?: number;
  /** True if standard output had a reader at the last write. */
  readonly isOpen: boolean;
  /** True if standard output is a terminal, which interprets control characters. */
  readonly isTerminal: boolean;
  /** True if standard output is the journal of systemd. */
  readonly isJournal: boolean;
  /** The current size of the terminal; undefined if standard output is not a terminal. */
  readonly size: TerminalSize | undefined;
  /**
   * Switches to the terminal's alternate screen, on which a command draws while it runs. Hides the cursor, and clips
   * long lines instead of wrapping them. {@linkcode err} closes the screen.
   * @param onInput receives what the user types, unbuffered and without echo. Ctrl-C is U+0003. Receives null when the
   *   terminal is closed. Never called if standard input is not a terminal.
   * @returns a function that restores the terminal. Idempotent.
   */
  openScreen(onInput: (text: string | null) => void): () => void;
  /**
   * The exit code of the program. It is `code`, or 141 if a reader has closed the pipe before all text was written.
   * Shells show 141 for SIGPIPE. After a call of {@linkcode queueOut}, it is always `code`.
   */
  exitCode(code: number): number;
}

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}
