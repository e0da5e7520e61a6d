/** Derives display names for handler scripts. Arguments are left out because they may contain secrets. */

/** Matches the first word of a script if it is the name or the path of a program. `TOKEN=x ./run.sh` does not match. */
const PROGRAM = /^[\p{L}\p{N}_.+/\\:-]+(?=\s|$)/u;

/** The name or the path of the program that a script begins with. Undefined if it begins in another way. */
export function programOf(script: string): string | undefined {
  return PROGRAM.exec(script)?.[0];
}

/** The name of one script. Other scripts can have the same. */
export function commandOf(script: string): string {
  return programOf(script) ?? "shell command";
}

/**
 * Returns a name for each script: its program, such as `deploy.sh`. Further scripts with the same program get the names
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
