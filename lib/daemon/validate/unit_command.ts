/**
 * Works out the flags with which a systemd unit will start the agent, so that the installers can validate them before
 * a restart. Nothing in the unit is executed, and no error quotes it, because a command line can contain a secret.
 */
import { attempt } from "../../base/attempt.ts";
import type { Files } from "../../platform/platform.ts";
import { assignments, rawWords, withoutShellEscapes, words } from "./unit_text.ts";

/** Thrown if the flags cannot be determined. The message completes "because ...". */
export class UnclearUnit extends Error {
  override readonly name = "UnclearUnit";
}

/** With these settings, the agent has other files, interfaces or variables than a process outside the unit. */
const OWN_WORLD =
  /^(?:(RootDirectory|RootImage|Bind\w*Paths|NetworkNamespacePath|(?:Pass|Unset)Environment)=.|(DynamicUser)=yes|(AmbientCapabilities)=.*cap_dac)/m;
/** The variables that systemd sets only when it starts the process. */
const SET_AT_START = /^(?:HOME|USER|LOGNAME|SHELL|INVOCATION_ID|[A-Z]+_DIRECTORY)$/;
/** What systemd 244 and 245 show in place of an assignment that contains a space. */
const UNPRINTABLE = "[unprintable]";
/** Where systemd looks for a program without a directory. */
const SEARCH_PATH = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin"];

/**
 * @param description four texts, separated by NUL: the output of `systemctl show`, `cat` and `show-environment`, and
 *   the unit's environment files. packaging/agents.sh writes it.
 * @returns the arguments after `serf agent`.
 * @throws {UnclearUnit}
 */
export function agentArguments(description: string, files: Pick<Files, "readText" | "stat">): string[] {
  const [properties = "", unitFiles = "", inherited = "", environmentFiles = ""] = description.split("\0");
  // A masked unit runs nothing.
  if (/^LoadState=masked$/m.test(properties)) return [];
  const commands = [...properties.matchAll(/^ExecStart=\{ path=(.*?) ; argv\[\]=(.*) ; ignore_errors=/gm)];
  if (commands.length !== 1) throw new UnclearUnit("it does not have exactly one ExecStart command");
  const [, program, joined] = commands[0]!;
  if (!isSerf(program!, files)) throw new UnclearUnit("ExecStart runs a script or another program");
  const setting = OWN_WORLD.exec(properties)?.slice(1).join("");
  if (setting !== undefined) throw new UnclearUnit(`it sets ${setting}`);

  const own = /^Environment=(.*)/m.exec(properties)?.[1] ?? "";
  const variables = new Map([
    ...assignments(withoutShellEscapes(inherited)),
    ...words(withoutShellEscapes(own)).map(splitAssignment),
    ...assignments(environmentFiles),
  ]);
  const lines = unitFiles.replace(/^[ \t]*[#;].*\n/gm, "").replace(/\\\r?\n/g, " ");
  const hidden = variables.has(UNPRINTABLE) ? assignedNames(lines) : [];
  const [, command, ...args] = regroup(joined!, lastCommand(lines)).flatMap((word) =>
    expand(word, variables, hidden)
  );
  if (command !== "agent") throw new UnclearUnit("ExecStart does not run 'serf agent'");
  return args;
}

function isSerf(program: string, files: Pick<Files, "readText" | "stat">): boolean {
  const path = program.includes("/")
    ? program
    : SEARCH_PATH.map((directory) => `${directory}/${program}`).find((each) =>
      attempt(() => files.stat(each))
    );
  // The executable is too large to read.
  return path?.endsWith("/serf") === true && attempt(() => files.readText(path))?.startsWith("#!") !== true;
}

function splitAssignment(text: string): [name: string, value: string] {
  const [name, ...value] = text.split("=");
  return [name!, value.join("=")];
}

/** Returns every name that the unit's `Environment` lines may set. */
function assignedNames(lines: string): string[] {
  return [...lines.matchAll(/^[ \t]*Environment[ \t]*=(.*)/gm)].flatMap(([, text]) =>
    text!.match(/\b\w+(?==)/g) ?? []
  );
}

/** Returns the `ExecStart` line that is in effect, as it is written in the unit or a drop-in. */
function lastCommand(lines: string): string {
  const command = [...lines.matchAll(/^[ \t]*ExecStart[ \t]*=[ \t]*(.*)/gm)].at(-1)?.[1] ?? "";
  // These prefixes change the user, or the meaning of the words.
  if (/^-?[@:+!|]/.test(command)) throw new UnclearUnit("ExecStart has a special prefix");
  return command;
}

/**
 * `systemctl show` resolves specifiers such as `%i` and escapes, but joins the arguments with spaces. The written
 * command shows which of these spaces belong to an argument.
 */
function regroup(joined: string, written: string): string[] {
  const pieces = joined.split(" ");
  const sizes = rawWords(written).map((word) => word.split(" ").length);
  if (sizes.reduce((sum, size) => sum + size, 0) !== pieces.length) {
    throw new UnclearUnit("the arguments in ExecStart are ambiguous");
  }
  return sizes.map((size) => pieces.splice(0, size).join(" "));
}

/** `$NAME` as a whole word becomes any number of arguments. `${NAME}` is replaced within its word. */
function expand(word: string, variables: ReadonlyMap<string, string>, hidden: readonly string[]): string[] {
  const valueOf = (name: string) => {
    const value = variables.get(name);
    if (value === undefined && hidden.includes(name)) {
      throw new UnclearUnit(
        `ExecStart uses $${name}, and systemctl does not show its value`,
      );
    }
    // `$OPTIONS` is often unset on purpose. For `${NAME}`, an `ExecStartPre` command may yet write the environment file.
    const isExpected = SET_AT_START.test(name) || word !== `$${name}`;
    if (value === undefined && isExpected) throw new UnclearUnit(`ExecStart uses $${name}`);
    return value ?? "";
  };
  if (/^\$[^{$]/.test(word)) return words(valueOf(word.slice(1)));
  return [word.replace(/\$\$|\$\{(\w+)\}/g, (_, name) => name === undefined ? "$" : valueOf(name))];
}
