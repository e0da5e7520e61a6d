/** Reads quoted words and environment variables in systemd's syntax. See systemd.syntax(7) and systemd.exec(5). */

const QUOTED = String.raw`"(?:\\[^]|[^"\\])*"|'[^']*'`;
const WORD = new RegExp(String.raw`(?:${QUOTED}|\\[^]|[^\s\\])+`, "g");
/** In an environment file, quotes count only at the start of a value. A backslash continues the line. */
const ASSIGNMENT = new RegExp(
  String.raw`^[ \t]*(\w+)[ \t]*=[ \t]*((?:${QUOTED})*)((?:\\[^]|[^\\\n])*)`,
  "gm",
);
const QUOTED_OR_ESCAPED = new RegExp(String.raw`${QUOTED}|\\[^]`, "g");
const SHELL_ESCAPES: Readonly<Record<string, string>> = { t: "\t", n: "\n", "'": "'" };

/** Splits a text at unquoted whitespace. The words keep their quotes. */
export function rawWords(text: string): string[] {
  return text.match(WORD) ?? [];
}

/** Like {@linkcode rawWords}, but removes quotes and backslashes. */
export function words(text: string): string[] {
  return rawWords(text).map(unquote);
}

/** Returns the variables of an `EnvironmentFile`, in their order. */
export function assignments(text: string): [name: string, value: string][] {
  return Array.from(
    text.matchAll(ASSIGNMENT),
    ([, name, quoted, rest]) => [name!, unquote(quoted!) + unescape(rest!.trimEnd(), /\\([^])/g)],
  );
}

/** Rewrites the variables that `systemctl` prints, which use `$'...'` and C escapes, for the functions above. */
export function withoutShellEscapes(shown: string): string {
  return shown
    .replace(/^(\w+=)\$'(.*)'$/gm, (_, name, value) => `${name}"${value.replaceAll('"', '\\"')}"`)
    .replace(/\\(.)/g, (escape, char) => SHELL_ESCAPES[char] ?? escape);
}

function unquote(text: string): string {
  return text.replace(QUOTED_OR_ESCAPED, (part) => {
    if (part[0] === "\\") return part[1]!;
    return part[0] === "'" ? part.slice(1, -1) : unescape(part.slice(1, -1), /\\(["\\`$\n])/g);
  });
}

function unescape(text: string, escapes: RegExp): string {
  return text.replace(escapes, (_, char) => char === "\n" ? "" : char);
}
