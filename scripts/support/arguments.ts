/** Parses the values of the options that several scripts have. */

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
