/** Writes the advice of findings. In advice, and nowhere else, backticks mark a command or an option. */
import { shellCommand } from "../base/shell_command.ts";

/**
 * Use this tag for every template of advice that contains a name, an address or other text from a report. It escapes the
 * backticks in these values, so that a member cannot add a command of its own.
 */
export function advise(parts: TemplateStringsArray, ...values: readonly (string | number)[]): string {
  return String.raw({ raw: parts }, ...values.map((value) => String(value).replaceAll("`", "\\x60")));
}

/** Says how to remove a failed member. @param subject how the sentence refers to the member, such as "it". */
export function removalAdvice(name: string, subject = name): string {
  return advise`If ${subject} will not return, remove it: \`${shellCommand("serf force-leave", { name })}\`.`;
}
