/** Defines the `Command` interface, and the flag parsing and error reporting that all commands share. */
import { AssertionError } from "../base/assert.ts";
import { printableText } from "../base/printable.ts";
import type { ClientPlatform } from "../platform/platform.ts";
import { AdviceWatch } from "./advice_watch.ts";
import { argumentWarnings, harmfulMistake } from "./argument_check.ts";
import { CommandResult } from "./command_result.ts";
import { flagErrorLine, strayFlagLine } from "./flag_error_line.ts";
import { FlagError, ParsedFlags, parseFlags } from "./flags.ts";
import { type CommandSpec, renderHelp } from "./help.ts";

/** A subcommand of `serf`, such as `serf members`. `P` is the platform that it needs. */
export interface Command<P extends ClientPlatform = ClientPlatform> {
  readonly spec: CommandSpec;
  /** The help text, without a trailing newline. */
  readonly help: string;
  /** @param args the arguments after the command's name. @returns the exit code. */
  readonly run: (args: readonly string[], platform: P) => Promise<number>;
}

export interface CommandContext<P extends ClientPlatform = ClientPlatform> {
  readonly platform: P;
  readonly flags: ParsedFlags;
  readonly result: CommandResult;
}

/** Thrown by a command that fails. The message is printed to standard output, as in HashiCorp's Serf. */
export class CommandFailure extends Error {
  override readonly name = "CommandFailure";
}

/** Thrown for invalid arguments. The message, if any, is printed before the command's help. */
export class UsageFailure extends Error {
  override readonly name = "UsageFailure";
}

/** Options of {@linkcode defineCommand}. */
export interface CommandStyle {
  /** The prefix for the command's messages, such as `==> ` in `serf agent`. @default "" */
  readonly outputPrefix?: string;
  /** The exit code when the command fails. @default 1 */
  readonly failureCode?: number;
  /** True if suggested commands already include `-cluster` where needed. See advice_watch.ts. @default false */
  readonly namesCluster?: boolean;
  /** True if `-format=json` also applies to failures. HashiCorp's commands print them as text. @default false */
  readonly hasJsonFailures?: boolean;
}

/** Creates a command that parses its flags, calls `body`, and prints errors. @param body returns the exit code. */
export function defineCommand<P extends ClientPlatform = ClientPlatform>(
  spec: CommandSpec,
  body: (context: CommandContext<P>) => Promise<number>,
  { outputPrefix = "", failureCode = 1, namesCluster = false, hasJsonFailures = false }: CommandStyle = {},
): Command<P> {
  // Control characters are escaped, because an error message can contain text from another host.
  const say = (platform: P, text: string) => platform.ui.out(`${outputPrefix}${printableText(text)}\n`);
  return {
    spec,
    get help() {
      return renderHelp(spec);
    },
    async run(args, host) {
      let platform = host;
      let advice: AdviceWatch | undefined;
      let flags: ParsedFlags | undefined;
      let result: CommandResult | undefined;
      try {
        flags = parseFlags(spec.flags, args, spec.payloads);
        advice = namesCluster ? undefined : AdviceWatch.of(flags.text("cluster"), host.ui);
        if (advice !== undefined) platform = { ...host, ui: advice.ui };
        result = new CommandResult(platform.ui, flags.text("format") === "json");
        const fault = harmfulMistake(spec, flags, platform.files);
        if (fault !== undefined) throw new CommandFailure(`Error: ${fault}`);
        for (const warning of argumentWarnings(spec, flags)) result.warn(warning);
        return await body({ platform, flags, result });
      } catch (error) {
        const line = error instanceof FlagError
          ? flagErrorLine(spec, error)
          : error instanceof UsageFailure && strayFlagLine(spec, flags!, error.message);
        const isExpected = error instanceof FlagError || error instanceof UsageFailure ||
          error instanceof CommandFailure;
        if (!isExpected) throw error;
        if (hasJsonFailures && (flags ? flags.text("format") === "json" : asksForJson(args))) {
          result ??= new CommandResult(platform.ui, true);
          result.explain(line || error.message || `Invalid arguments. Run 'serf ${spec.name} -h'`);
          return result.end(failureCode, {}, "error");
        }
        if (line) {
          platform.ui.err(`${line}\n`);
        } else if (error instanceof FlagError) {
          say(platform, renderHelp(spec));
          // Print the error last, because a long help text could scroll it off the screen.
          if (error.message !== "") platform.ui.err(error.message + "\n");
        } else if (error instanceof UsageFailure) {
          if (error.message !== "") platform.ui.out(`${error.message}\n\n`);
          say(platform, renderHelp(spec));
        } else {
          say(platform, error.message);
        }
        return failureCode;
      } finally {
        advice?.remind();
      }
    },
  };
}

/** For a command line that could not be parsed. A request for help still gets the help. */
function asksForJson(args: readonly string[]): boolean {
  const line = ` ${args.join(" ")} `;
  return / --?format[= ]json /.test(line) && !/ --?h(?:elp)? /.test(line);
}

/**
 * Waits for `work`. If it fails, throws a {@linkcode CommandFailure} with the message `PREFIX: CAUSE`. Throws two kinds
 * of errors unchanged: a `CommandFailure`, and an error that only a bug can cause.
 */
export async function orFail<T>(prefix: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    if (!(error instanceof Error) || isBug(error) || error instanceof CommandFailure) throw error;
    throw new CommandFailure(`${prefix}: ${error.message}`, { cause: error });
  }
}

/** True for errors that only a bug can cause. They crash the process with a stack trace that users can report. */
function isBug(error: Error): boolean {
  return error instanceof AssertionError || error instanceof TypeError || error instanceof ReferenceError;
}
