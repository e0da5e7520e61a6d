/** Writes the advice of findings. In advice, and nowhere else, backticks mark a command or an option. */
import { shellCommand } from "../base/shell_command.ts";

/**
 * The tag for each template of advice with a name, an address or other text from a report. Escapes the backticks in these
 * values, so that a member cannot add a command of its own.
 */
export function advise(parts: TemplateStringsArray, ...values: readonly (string | number)[]): string {
  return String.raw({ raw: parts }, ...values.map((value) => String(value).replaceAll("`", "\\x60")));
}

/** Says how to remove a failed member. @param subject the word for the member in the sentence. */
export function removalAdvice(name: string, subject = name): string {
  return advise`If ${subject} will not return, remove it: \`${shellCommand("serf force-leave", { name })}\`.`;
}
