/** The interface of a target: one decoder, or a part of the program that receives messages. */
import type * as fc from "fast-check";

/** A class of errors. */
// deno-lint-ignore no-explicit-any
export type ErrorClass = abstract new (...args: any[]) => Error;

/** The operations of a target. */
export interface Subject {
  /**
   * Decodes `bytes[start, end)`. The array is larger and has other bytes around the input.
   *
   * @returns all decoded data, as plain values, arrays, Maps, records and byte arrays. Views of `bytes` must lie
   *   between `start` and `end`, which is checked.
   * @throws one of the target's {@linkcode Target.refusals}.
   */
  decode(bytes: Uint8Array, start: number, end: number): unknown;
  /**
   * Encodes a value from {@linkcode decode}, or returns undefined if there is no encoding for the value.
   * `decode(encode(x))` must be equal to x, and must encode to the same bytes again.
   */
  encode?(value: unknown): Uint8Array | undefined;
  /** Checks the subject's state after all cases of a batch. */
  finish?(): void | Promise<void>;
}

/** A target of the fuzzer. */
export interface Target {
  readonly name: string;
  /** Valid inputs. The fuzzer changes them to create other inputs. */
  readonly seeds: readonly Uint8Array[];
  /** Byte sequences with a meaning in the format. Mutations insert them. */
  readonly words: readonly Uint8Array[];
  /**
   * The offset of MessagePack values in the seeds, for mutations that keep them well-formed. Undefined for
   * other formats.
   */
  readonly msgpackAt?: number;
  /** True if inputs can be rewritten in longer MessagePack formats without a change of the result. */
  readonly isWidenable?: boolean;
  /** Whether the result of a case depends on the cases before it. */
  readonly isStateful?: boolean;
  /** The errors for malformed input. Any other error is a bug. */
  readonly refusals: readonly ErrorClass[];
  /** Creates the subject of one batch. */
  begin(): Subject;
  /** Values for {@linkcode Subject.encode}. They must decode to the same value, and their bytes are mutated too. */
  readonly generated?: fc.Arbitrary<unknown>;
  /** Maximum {@linkcode Digest.weight} of the result for an input of `length` bytes. @default {weightMaxOf} */
  weightMax?(length: number): number;
}

/** Allows one value with two fields for each byte of the input, or four characters of quoted text for each byte. */
export function weightMaxOf(length: number): number {
  return 1024 + 40 * length;
}
