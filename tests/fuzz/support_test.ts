/** Tests the fuzzer with decoders that have one bug each. */
import { equal, match, ok, rejects } from "../support/assert.ts";
import * as fc from "fast-check";
import { WireError } from "../../lib/base/errors.ts";
import { SeededRandom } from "../../lib/base/seeded_random.ts";
import { BATCH_CASES, FuzzFailure, runBatch } from "./support/fuzz_run.ts";
import { INPUT_BYTES_MAX, Mutator } from "./support/mutator.ts";
import type { Subject, Target } from "./support/target.ts";
import { widened } from "./support/widen.ts";

type Decode = Subject["decode"];

/** A format with one length byte and that number of bytes. */
function target(decode: Decode, encode?: Subject["encode"], others: Partial<Target> = {}): Target {
  return {
    name: "test",
    seeds: [Uint8Array.of(3, 1, 2, 3), Uint8Array.of(0), Uint8Array.of(5, 0x93, 1, 0xa1, 0x61, 0xc0)],
    words: [Uint8Array.of(0xff)],
    msgpackAt: 1,
    refusals: [WireError],
    begin: () => ({ decode, ...(encode !== undefined && { encode }) }),
    ...others,
  };
}

const right: Decode = (bytes, start, end) => {
  if (start >= end) throw new WireError("nothing", start);
  const to = start + 1 + bytes[start]!;
  if (to > end) throw new WireError("cut off", start);
  return bytes.subarray(start + 1, to);
};
const prefixed = (value: unknown) => {
  const content = value as Uint8Array;
  return Uint8Array.of(content.length, ...content);
};

/** Runs a wrong target until a batch fails, at most eight batches. @returns the text of the error. */
async function failureOf(wrong: Target): Promise<string> {
  let text = "";
  for (let batch = 0; batch < 8 && text === ""; batch++) {
    await runBatch(wrong, 1, batch).catch((error) => text = (error as Error).message);
  }
  return text;
}

Deno.test("runBatch() accepts a correct decoder, and the same seed gives the same result", async () => {
  const good = target(right, prefixed, { generated: fc.uint8Array({ maxLength: 200 }) });
  const first = await runBatch(good, 1, 0);
  equal(first.cases, BATCH_CASES);
  ok(first.refused > 10 && first.refused < BATCH_CASES - 10, `${first.refused} were refused`);
  equal((await runBatch(good, 1, 0)).refused, first.refused);
});

const FAULTS: readonly (readonly [what: string, wrong: Target, expected: RegExp])[] = [
  [
    "a view outside the input",
    target((bytes, start) => bytes.subarray(start + 1, start + 1 + bytes[start]! % 64)),
    /a view of bytes [0-9]+ to [0-9]+ is outside the input/,
  ],
  [
    "a read after the end",
    target((bytes, start, end) => start === end ? 0 : bytes[start + 1]! & 0x0f),
    /the bytes around the input have an influence/,
  ],
  [
    "a read before the start",
    target((bytes, start) => bytes[start - 1] === 5),
    /the bytes around the input have an influence/,
  ],
  [
    "an undeclared error",
    target((bytes, start, end) =>
      JSON.parse(String.fromCharCode(...bytes.subarray(start, Math.min(end, start + 4))))
    ),
    /SyntaxError/,
  ],
  [
    "an error with an undeclared cause",
    target(() => {
      const error = new WireError("malformed");
      error.cause = new TypeError("x is undefined");
      throw error;
    }),
    /WireError: malformed/,
  ],
  [
    "a result that is much longer than the input",
    target((bytes, start, end) => start === end ? 0 : new Uint8Array(bytes[start]! * 1000)),
    /the result has weight [0-9]+, which is more than/,
  ],
  [
    "an array allocated for a false length",
    target((bytes, start, end) => {
      if (start < end) new Uint8Array(bytes[start]! * 100_000);
      return 0;
    }),
    /arrays of [0-9]+ bytes were allocated/,
  ],
  [
    "a change of the input",
    target((bytes, start, end) => start < end ? bytes[start] = 0 : 0),
    /the input was changed/,
  ],
  [
    "an encoder that loses data",
    target(right, (value) => prefixed((value as Uint8Array).subarray(0, 2))),
    /decodes to another value/,
  ],
  [
    "an encoder with invalid output",
    target(right, () => Uint8Array.of(9)),
    /the encoded value is refused/,
  ],
  [
    "an encoder with varying output",
    (() => {
      let count = 0;
      return target(right, (value) => Uint8Array.of(...prefixed(value), count++));
    })(),
    /encoding is not stable/,
  ],
  [
    "a generated value that changes",
    target(right, (value) => prefixed((value as Uint8Array).map((byte) => byte & 0x7f)), {
      generated: fc.uint8Array({ minLength: 20, maxLength: 40 }),
    }),
    /a generated value changes|decodes to another value/,
  ],
];

Deno.test("runBatch() finds a decoder that misreads longer encodings of the same value", async () => {
  const decodeSmall: Decode = (bytes, start, end) => {
    if (end - start !== 2 || bytes[start + 1]! > 0x7f) throw new WireError("not a small integer", start);
    return bytes[start + 1];
  };
  const encodeSmall = (value: unknown) => Uint8Array.of(9, value as number);
  const narrow = target(decodeSmall, encodeSmall, { generated: fc.nat(127), isWidenable: true });
  match(await failureOf(narrow), /longer formats decode to another value: 09c[c-f]/);
});

Deno.test("widened() rewrites one value with longer headers, and leaves the surrounding bytes alone", () => {
  const short = Uint8Array.of(7, 0x81, 0xa1, 0x61, 0x91, 5, 0xc0);
  const hex = (choice: number) => [...widened(short, 1, choice)].map((byte) => byte.toString(16)).join(" ");
  equal(hex(0), "7 de 0 1 d9 1 61 dc 0 1 cc 5 c0");
  equal(hex(1), "7 df 0 0 0 1 da 0 1 61 dd 0 0 0 1 cd 0 5 c0");
});

for (const [what, wrong, expected] of FAULTS) {
  Deno.test(`runBatch() finds ${what}`, async () => match(await failureOf(wrong), expected));
}

Deno.test("runBatch() finds an invalid state, and reports the command that repeats the batch", async () => {
  const wrong = target(() => 0, undefined, {
    isStateful: true,
    begin: () => ({
      decode: () => 0,
      finish() {
        throw new Error("it is full");
      },
    }),
  });
  await rejects(runBatch(wrong, 7, 3), (error) => {
    ok(error instanceof FuzzFailure);
    match(error.message, /it is full[^]*--target "test" --seed 7 --batch 3$/);
    return true;
  });
});

Deno.test("Mutator creates different inputs of all sizes up to its limit", () => {
  const mutator = new Mutator(new SeededRandom(1), [Uint8Array.of(1, 2, 3)], 0);
  const seed = Uint8Array.of(0x93, 1, 0xa1, 0x61, 0xc0);
  const other = new Uint8Array(60_000).fill(7);
  const seen = new Set<string>();
  const lengths: number[] = [];
  for (let i = 0; i < 5000; i++) {
    const input = mutator.mutate(seed, other);
    lengths.push(input.length);
    seen.add(input.subarray(0, 200).join());
  }
  ok(Math.max(...lengths) > 10_000 && Math.max(...lengths) <= INPUT_BYTES_MAX);
  ok(lengths.includes(0));
  ok(seen.size > 2500, `${seen.size} different ones`);
});
