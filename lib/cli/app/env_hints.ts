/** Shows the working form of `serf app env` after a mistake. No hint quotes an argument, which may be a secret. */
import { attempt } from "../../base/attempt.ts";
import type { Ui } from "../../platform/platform.ts";
import { positionOfInput } from "./input_position.ts";

/** The words that other tools use as subcommands for environment variables. */
const VERB = /^(?:set|add|unset|rm|remove|delete|get|list|ls|show)$/;
const FILE_NAME = /(?:^|[./])env\b|^\.{0,2}\/|^-$/;

export const ENV_FORMS = "Use 'serf app env NAME KEY=VALUE' to set a variable, " +
  "'serf app env NAME -unset=KEY' to remove one, or 'serf app env NAME' to print them all";

/** Returns the error for `env set shop` and `env shop unset B`. An application can itself be named `set`. */
export function subcommandError(name: string, [first]: readonly string[]): string | undefined {
  if (first === undefined || first.includes("=") || !VERB.test(name) && !VERB.test(first)) return undefined;
  return `'serf app env' has no subcommands. ${ENV_FORMS}`;
}

/** Says what to write instead of an argument that is not an assignment. */
export function hintOnArgument(app: string, arg: string, index: number, hasUnset: boolean): string {
  const assign = "write KEY=VALUE, and quote a value that contains spaces";
  if (arg.includes("=")) return assign;
  if (hasUnset) return `${assign}. To remove several variables, repeat the flag: -unset=KEY1 -unset=KEY2`;
  if (index > 0) return assign;
  return FILE_NAME.test(arg)
    ? `write KEY=VALUE. ${sendFileAdvice(app)}`
    : `${assign}. To print the variables, run: serf app env ${app}`;
}

/**
 * Prints a note for `serf app env shop < prod.env`. Pipes get none, because ssh and CI jobs always supply one. Neither
 * does a file that the shell has begun to read, as in a `while read` loop.
 */
export function noteIgnoredInput(ui: Ui, app: string): void {
  const input = attempt(() => Deno.statSync("/proc/self/fd/0"));
  if (!input?.isFile || input.size === 0 || attempt(positionOfInput) !== 0) return;
  ui.err(`Note: the file on standard input is ignored. ${sendFileAdvice(app)}\n`);
}

function sendFileAdvice(app: string): string {
  return "To replace all variables with those in a file, run: " +
    `serf rollout -auto-rollback -file=.env=FILE ${app} VERSION`;
}
