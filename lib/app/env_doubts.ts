/**
 * Finds the lines of `.env` that were probably written for a shell or another loader, and would give the application
 * another value than their author expects. No message quotes a line, which may contain a secret.
 */
import { ENV_FILE } from "../app_contract/file_names.ts";
import { entriesOf, type Entry, LITERAL_COMMENT, REFERENCE } from "./env_file.ts";
import { lineAt, lineError } from "./saved_text.ts";

export interface Doubt {
  readonly entry: Entry;
  readonly problem: string;
  readonly advice: string;
}

/** The maximum number of line numbers listed in a note. */
const NOTED_LINES_MAX = 5;

/** bash and dash overwrite these variables when they start a Procfile's command. */
const SET_BY_SHELL =
  /^(?:_|BASH(?:OPTS|PID|_ARGV0|_COMMAND|_EXECUTION_STRING|_SUBSHELL|_VERSINFO|_VERSION)?|COMP_WORDBREAKS|EPOCH(?:REALTIME|SECONDS)|HISTCMD|IFS|LINENO|(?:OLD)?PWD|OPT(?:ERR|IND)|PPID|PS[124]|S?RANDOM|SHELLOPTS|SHLVL)$/;
/** These are lost only on a host where /bin/sh is bash. */
const SET_BY_BASH_AS_SH =
  /^(?:BASH_(?:ALIASES|ARG[CV]|CMDS|LINENO|SOURCE)|DIRSTACK|E?UID|FUNCNAME|GROUPS|PIPESTATUS|SECONDS)$/;

/** The escapes that at least one common loader interprets, other than `\n` and `\r`. */
const DISPUTED_IN_DOUBLE_QUOTES = /\\(?:[\\$`'abftv]|$)/;
const BARE_NAME = /\$([A-Za-z_]\w*)/g;
/** The last line of padded base64. The unused bits of its last digit are zero, which rules out most names. */
const BASE64_END = /^(?:[\w+/-]{4})*(?:[\w+/-][AQgw]==|[\w+/-]{2}[AEIMQUYcgkosw048]=)$/;
/** A name such as `API_KEY` can have the length and the last letter of base64, but base64 hardly ever has its form. */
const USUAL_NAME = /^[A-Z\d]+(?:_[A-Z\d]+)+$/;
/** OpenSSL wraps base64 after 64 characters, and coreutils after 76. */
const FULL_BASE64_LINE = /^[\w+/-]{64}$/;

/** True if a variable of this name cannot reach the application on any host. */
export function isSetByShell(name: string): boolean {
  return SET_BY_SHELL.test(name);
}

/** True if the variable looks like the end of a wrapped secret, so that even its name must not be shown. */
export function isSecretFragment(name: string, value: string): boolean {
  return /[a-z]/.test(name) && /[A-Z]/.test(name) && BASE64_END.test(`${name}=${value}`);
}

/** @param isShBash true if this host's /bin/sh is bash. @throws {AppError} */
export function doubtsAbout(text: string, isShBash = false): Doubt[] {
  const entries = entriesOf(text);
  const names = new Set(["DATA_DIR", ...entries.map(({ name }) => name)]);
  return entries.flatMap((entry, at) => {
    // Its value is ignored.
    if (entry.name === "PORT") return [];
    const doubt = doubtAboutName(entry.name, isShBash) ?? doubtAboutWrapping(text, entry, entries[at - 1]) ??
      (entry.isLiteral ? undefined : doubtAboutValue(entry, names));
    return doubt === undefined ? [] : { entry, problem: doubt[0], advice: doubt[1] };
  });
}

/**
 * Leaves out the doubts about lines that an earlier file has too, unless a variable that they refer to is gone.
 * @param earlier the entries of that file.
 */
export function newDoubts(doubts: readonly Doubt[], earlier: readonly Entry[]): Doubt[] {
  const lineOf = ({ name, written }: Entry) => `${name}=${written}`;
  const old = new Map(earlier.map((entry) => [lineOf(entry), new Set(entry.references)]));
  return doubts.filter(({ entry }) => !old.get(lineOf(entry))?.isSubsetOf(new Set(entry.references)));
}

export function refusalOf(text: string, { entry, problem, advice }: Doubt): Error {
  return lineError(ENV_FILE, text, entry.index, `${problem}. ${advice}`);
}

/** Notes about the lines that are accepted, but may not work as their author expects. @throws {AppError} */
export function notesOnEnvFile(text: string, doubts: readonly Doubt[]): string[] {
  const entries = entriesOf(text);
  const noteOn = (found: readonly Entry[], what: string) => {
    const lines = found.slice(0, NOTED_LINES_MAX).map(({ index }) => lineAt(text, index)).join(", ");
    const more = found.length > NOTED_LINES_MAX ? " and more" : "";
    return found.length === 0
      ? []
      : [`${ENV_FILE}, line${found.length > 1 ? "s" : ""} ${lines}${more}: ${what}`];
  };
  const doubted = new Set(doubts.map(({ entry }) => entry.index));
  const usesPath = ({ value, isLiteral, index }: Entry) =>
    !isLiteral && !doubted.has(index) && /\$PATH\b/.test(value);
  const repeated = [...Map.groupBy(entries, ({ name }) => name).values()].filter(({ length }) => length > 1);
  return [
    ...entries.some(({ name }) => name === "PORT") ? ["PORT in .env is ignored"] : [],
    ...[...Map.groupBy(doubts, ({ problem }) => problem)].flatMap(([problem, same]) =>
      noteOn(same.map(({ entry }) => entry), problem)
    ),
    ...noteOn(entries.filter(usesPath), "$PATH is not expanded, so write out its value"),
    ...noteOn(entries.filter(({ name }) => name === "DATA_DIR"), "overrides this host's DATA_DIR"),
    ...noteOn(
      repeated.flat().sort((a, b) => a.index - b.index),
      "a variable is set more than once, and its last value is used",
    ),
  ];
}

type Texts = readonly [problem: string, advice: string];

function doubtAboutName(name: string, isShBash: boolean): Texts | undefined {
  if (!isSetByShell(name) && !(isShBash && SET_BY_BASH_AS_SH.test(name))) return undefined;
  return ["the shell overwrites a variable of this name", "Choose another name"];
}

/** The padding at the end of base64 makes its last line look like an assignment. */
function doubtAboutWrapping(text: string, entry: Entry, before: Entry | undefined): Texts | undefined {
  const line = `${entry.name}=${entry.written}`;
  if (before === undefined || text.slice(before.end, entry.end).replace(/^[ \t]*\n/, "") !== line) {
    return undefined;
  }
  const end = before.written.slice(-64);
  const isContinued = before.written === ""
    ? line.length >= 24 && !line.includes("_") && isSecretFragment(entry.name, entry.written)
    : FULL_BASE64_LINE.test(end) && !/^[\da-f]+$/i.test(end) && BASE64_END.test(line);
  if (!isContinued || USUAL_NAME.test(entry.name)) return undefined;
  return [
    "this looks like the rest of the value above",
    "Join the two lines. If it is an empty variable, write its value as ''",
  ];
}

/** @param names the variables of the file. */
function doubtAboutValue(
  { value, written, references }: Entry,
  names: ReadonlySet<string>,
): Texts | undefined {
  const literally = value.includes("'") ? `end the line with${LITERAL_COMMENT}` : "use single quotes";
  const command: Texts = ["commands are not run", `Write out the value, or ${literally} to keep the text`];
  if (written.startsWith("`")) {
    // As quotes, backticks are needed only around a single quote.
    return !value.includes("'") || /^\s*[\w./=<-]+\s/.test(value) ? command : undefined;
  }
  const hasEscape = written.startsWith('"')
    ? DISPUTED_IN_DOUBLE_QUOTES.test(written.slice(1, -1))
    : written.includes("\\$");
  if (hasEscape) {
    return ["loaders disagree on what this backslash means", `Write the exact value, and ${literally}`];
  }
  const opening = value.indexOf("$(");
  if (opening >= 0 && value.includes(")", opening) || value.split("`").length > 2) return command;
  const expanded = new Set(references);
  const rest = value.replace(REFERENCE, (reference, name) => expanded.has(name) ? " " : reference);
  if (rest.includes("${")) {
    return [
      "only a plain ${NAME} is expanded, for DATA_DIR and variables set above, except PORT",
      `Write out the value, or ${literally} to keep the text`,
    ];
  }
  if (!rest.matchAll(BARE_NAME).some(([, name]) => names.has(name!))) return undefined;
  return [
    "$NAME is not expanded",
    `Write out the value, use \${NAME} for a variable set above, or ${literally} to keep the text`,
  ];
}
