/** Creates targets that read text. */
import * as fc from "fast-check";
import type { ErrorClass, Target } from "../support/target.ts";

/** The bytes of a text. */
export const utf8 = (text: string) => new TextEncoder().encode(text);
/** Decodes text as the agent's file reader does: invalid UTF-8 becomes U+FFFD. */
const textOf = (bytes: Uint8Array, start: number, end: number) =>
  new TextDecoder().decode(bytes.subarray(start, end));

export function textTarget<T>(
  name: string,
  seeds: readonly string[],
  words: readonly string[],
  refusals: readonly ErrorClass[],
  decode: (text: string) => T,
  encode?: (value: T) => string | undefined,
  generated?: fc.Arbitrary<T>,
): Target {
  const write = (value: unknown) => {
    const text = encode!(value as T);
    return text === undefined ? undefined : utf8(text);
  };
  return {
    name,
    seeds: seeds.map(utf8),
    words: words.map(utf8),
    refusals,
    begin: () => ({
      decode: (bytes, start, end) => decode(textOf(bytes, start, end)),
      ...(encode !== undefined && { encode: write }),
    }),
    ...(generated !== undefined && { generated }),
  };
}
