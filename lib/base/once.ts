/** Values that are created at first use, so that an idle agent does not need memory for them. */

/** Returns a function that calls `make` the first time and returns the same value each time. */
export function once<T extends object>(make: () => T): () => T {
  let value: T | undefined;
  return () => {
    value ??= make();
    return value;
  };
}
