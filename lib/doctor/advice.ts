/**
 * Builds the advice that `serf doctor` gives for each problem. Commands and options in the advice are enclosed in
 * backticks. Backticks have no special meaning in the rest of the output.
 */
import { shellCommand } from "../base/shell_command.ts";

/**
 * Use this template tag for all advice that includes a name, address or other text from a report. It escapes backticks
 * in the values, so that a member cannot inject its own command.
 */
export function advise(parts: TemplateStringsArray, ...values: readonly (string | number)[]): string {
  return String.raw({ raw: parts }, ...values.map((value) => String(value).replaceAll("`", "\\x60")));
}

/** Says how to remove a failed member. @param subject how the sentence refers to the member, such as "it". */
export function removalAdvice(name: string, subject = name): string {
  return advise`If ${subject} is gone for good, remove it: \`${
    shellCommand("serf force-leave", { name })
  }\`.`;
}

/** Says how to remove members whose hosts no longer exist. They stay in the list for a day by default. */
export function terminationAdvice(names: readonly string[]): string {
  const command = shellCommand("serf force-leave -prune", { name: names[0]! });
  return (names.length === 1
    ? advise`If the host was terminated, remove it: \`${command}\`.`
    : advise`If these hosts were terminated, remove each one, for example with \`${command}\`.`) +
    " To have failed members expire sooner, lower `reconnect_timeout`.";
}
