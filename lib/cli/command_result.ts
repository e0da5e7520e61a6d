/**
 * Collects what a deployment command tells its user. Each part is printed as text and recorded in the same call, so the
 * JSON document cannot lack anything that the text has.
 */
import { printableLine, printableText } from "../base/printable.ts";
import type { Ui } from "../platform/platform.ts";
import { goJson, type JsonValue } from "./go_json.ts";

const OUTCOMES = ["ok", "failed", "partial"];

export class CommandResult {
  readonly #ui: Ui;
  readonly #isJson: boolean;
  readonly #warnings = new Set<string>();
  readonly #messages: string[] = [];
  readonly #reasons: string[] = [];

  /** @param isJson true if standard output is reserved for one JSON document. */
  constructor(ui: Ui, isJson: boolean) {
    this.#ui = ui;
    this.#isJson = isJson;
  }

  /** Prints a warning on standard error, unless it has been printed before. */
  warn(text: string, prefix = "Warning: "): void {
    if (!this.#warnings.has(text)) this.#ui.err(`${prefix}${printableLine(text)}\n`);
    this.#warnings.add(text);
  }

  /** Prints lines of the result on standard output. @param isWarning true if a script should see them as a warning. */
  say(text: string, isWarning = false): void {
    if (!this.#isJson) this.#ui.out(`${printableText(text)}\n`);
    if (isWarning) this.#warnings.add(text);
    else this.#messages.push(...text.split("\n"));
  }

  /** Prints what to do next on standard error. */
  advise(text: string): void {
    this.#ui.err(`${printableText(text)}\n`);
    this.#messages.push(...text.split("\n"));
  }

  /** Prints why the command did not succeed on standard error. */
  explain(reason: string): void {
    this.#ui.err(`${printableLine(reason)}\n`);
    this.addReason(reason);
  }

  /** Like {@linkcode explain}, for a reason that the text shows elsewhere, such as in a host's result. */
  addReason(reason: string): void {
    this.#reasons.push(reason);
  }

  /** Prints the JSON document, if one was asked for. @returns the exit code. */
  end(exitCode: number, fields: object = {}, outcome = OUTCOMES[exitCode]!): number {
    if (!this.#isJson) return exitCode;
    const reason = exitCode === 0 ? "" : this.#reasons.join(". ");
    const document = {
      ...fields,
      outcome,
      exitCode,
      reason,
      warnings: [...this.#warnings],
      messages: this.#messages,
    };
    this.#ui.out(`${goJson(document as JsonValue)}\n`);
    return exitCode;
  }
}
