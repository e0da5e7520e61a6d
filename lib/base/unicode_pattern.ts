/** Lazily compiles regular expressions that use Unicode properties, so that they do not slow down CLI startup. */
import { once } from "./once.ts";

/**
 * Returns a function that builds the expression at its first call. V8 looks up each property of a literal when it reads
 * the script, even if the expression is never used, and that takes milliseconds.
 */
export function unicodePattern(source: string, flags = ""): () => RegExp {
  return once(() => new RegExp(source, `${flags}u`));
}
