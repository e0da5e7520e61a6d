/** Derives display names for handler scripts. Arguments are left out because they may contain secrets. */

/** Matches the first word of a script if it is the name or the path of a program. `TOKEN=x ./run.sh` does not match. */
const PROGRAM = /^[\p{L}\p{N}_.+/\\:-]+(?=\s|$)/u;

/** The program name or path at the start of a script. Undefined if the script starts with anything else. */
export function programOf(script: string): string | undefined {
  return PROGRAM.exec(script)?.[0];
}

/** A script's display name, which is not necessarily unique. */
export function commandOf(script: string): string {
  return programOf(script) ?? "shell command";
}

/**
 * Names each script after its program, such as `deploy.sh`. Additional scripts with the same program are named
 * `deploy.sh #2`, `deploy.sh #3` and so on.
 */
export function nameScripts(scripts: Iterable<string>): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  const counts = new Map<string, number>();
  for (const script of new Set(scripts)) {
    const program = commandOf(script);
    const count = (counts.get(program) ?? 0) + 1;
    counts.set(program, count);
    names.set(script, count === 1 ? program : `${program} #${count}`);
  }
  return names;
}
