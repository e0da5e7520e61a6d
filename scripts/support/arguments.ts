/**
 * Parses the arguments of a script.
 *
 * @param usage the known options, such as `--quick` and `--against NAME`.
 * @returns all values of each option that `args` contains. The value is "" for an option that takes none.
 * @throws {RangeError} for an unknown argument, or a missing value.
 */
export function parseOptions(args: readonly string[], usage: readonly string[]): Map<string, string[]> {
  const options = new Map<string, string[]>();
  for (let i = 0; i < args.length; i++) {
    const arg = args[i]!;
    const next = args[i + 1];
    if (arg === "--") continue;
    const [, value] = usage.map((each) => each.split(" ")).find(([name]) => name === arg) ??
      fail(`unknown argument ${arg}; known: ${usage.join(", ")}`);
    const hasValue = value !== undefined && next !== undefined && !next.startsWith("-");
    if (!hasValue && value !== undefined) fail(`${arg} needs a value`);
    options.set(arg, [...options.get(arg) ?? [], hasValue ? args[++i]! : ""]);
  }
  return options;
}

/**
 * Parses a list of names, such as `a,b`.
 * @param kind what the names are, for the text of the error.
 * @throws {RangeError} for a name that is not in `known`.
 */
export function parseNames<Name extends string>(
  text: string | undefined,
  known: readonly Name[],
  kind: string,
): readonly Name[] | undefined {
  return text?.split(",").map((name) =>
    known.find((each) => each === name) ?? fail(`${name} is not a ${kind}; known: ${known.join(", ")}`)
  );
}

/** Parses a decimal number or a commit's hash. Only the first eight digits of a hash are used. */
export function parseSeed(text: string): number {
  const seed = /^[0-9]{1,10}$/.test(text) ? Number(text) : Number.parseInt(text.slice(0, 8), 16);
  if (!Number.isInteger(seed)) throw new RangeError(`${text} is not a seed`);
  return seed >>> 0;
}

function fail(message: string): never {
  throw new RangeError(message);
}
