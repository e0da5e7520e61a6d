/** Generates the completion script for zsh: a file named `_serf` in a directory of `fpath`. */
import type { FlagSpec } from "../../../lib/cli/flags.ts";
import { type CommandDoc, GENERATED } from "./command_docs.ts";

export function zshCompletion(commands: readonly CommandDoc[]): string {
  const names = commands.map(({ spec, synopsis }) => `    ${quote(`${spec.name}:${synopsis}`)}`);
  const cases = commands.filter(({ spec }) => spec.flags.length > 0).map(({ spec }) =>
    `    ${spec.name})\n      _arguments \\\n${
      spec.flags.map((flag) => `        ${quote(argument(flag))}`).join(" \\\n")
    } \\\n        '*: :'\n      ;;`
  );
  return `#compdef serf
# zsh completion for serf(1). ${GENERATED}

_serf_clusters() {
  local -a directories
  directories=(/etc/serf@*(N))
  compadd "$@" -- default \${directories#*@}
}

_serf() {
  local -a commands
  commands=(
${names.join("\n")}
  )
  if (( CURRENT == 2 )); then
    _describe -t commands 'serf command' commands
    return
  fi
  local command=$words[2]
  # _arguments expects the command as the first word.
  shift words
  (( CURRENT-- ))
  case $command in
${cases.join("\n")}
  esac
}

if [[ $funcstack[1] == _serf ]]; then
  _serf "$@"
else
  compdef _serf serf
fi
`;
}

/**
 * Describes a flag in the syntax of zsh, such as `*-tag=[help text]:tag:action`. The star marks a flag that can be
 * repeated. `=` allows `-tag=value` in one argument.
 */
function argument(flag: FlagSpec): string {
  const about = `[${inBrackets(flag.about)}]`;
  if (flag.kind === "bool") return `-${flag.name}${about}`;
  const repeatable = flag.kind === "list" ? "*" : "";
  return `${repeatable}-${flag.name}=${about}:${flag.name}:${action(flag)}`;
}

function action(flag: FlagSpec): string {
  if (flag.values === undefined) return " ";
  if (flag.values === "file") return "_files";
  if (flag.values === "directory") return "_files -/";
  if (flag.values === "cluster") return "_serf_clusters";
  return `(${flag.values.join(" ")})`;
}

function inBrackets(text: string): string {
  return text.replace(/[[\]\\]/g, "\\$&");
}

function quote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
