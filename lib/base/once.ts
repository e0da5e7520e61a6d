/** Lazy initialization, so that an idle agent does not spend memory on values it never uses. */

/** Returns a function that calls `make` the first time and returns the same value each time. */
export function once<T extends object>(make: () => T): () => T {
  let value: T | undefined;
  return () => {
    value ??= make();
    return value;
  };
}
