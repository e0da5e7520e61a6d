/**
 * Runs targets in batches. A batch depends only on the target, the seed and the number of the batch. So the command
 * in the report of a failure repeats the batch, and batches can run in several threads.
 *
 * Rules for every case:
 *
 * - Only the target's declared errors are thrown.
 * - The bytes around the input have no influence, and no returned view shows them. The input is not changed.
 * - The size of the result, and of all arrays that the target allocates, is bounded by the length of the input.
 * - An encoded result decodes to the same value, and then encodes to the same bytes.
 * - An encoded result also decodes to the same value when it is rewritten in longer MessagePack formats.
 *
 * The CPU time of a batch is limited too. An input has up to 64 KiB.
 */
import { fc } from "../../support/property.ts";
import { hashText, SeededRandom } from "../../../lib/base/seeded_random.ts";
import { toHex } from "../../golden/sample.ts";
import { takeRequestedBytes } from "./allocation_meter.ts";
import { Digest } from "./digest.ts";
import { Mutator } from "./mutator.ts";
import { type ErrorClass, type Subject, type Target, weightMaxOf } from "./target.ts";
import { threadCpuMs } from "../../support/thread_cpu.ts";
import { widened } from "./widen.ts";

/** Number of cases in a batch. */
export const BATCH_CASES = 250;
/** Number of these cases that are generated values instead of mutated bytes. */
const GENERATED_CASES = 25;
/** Maximum CPU time of a batch. It is a hundred times the CPU time of the slowest target. */
const BATCH_CPU_MS_MAX = 20_000;
/** Maximum size of all arrays that a target allocates for one input, in addition to four times the maximum result. */
const SCRATCH_BYTES_MAX = 1 << 20;
/** Number of bytes on either side of the input. */
const MARGIN = 32;
/**
 * The bytes around the input in the first and in the second run. In MessagePack, they are a small integer and the
 * start of a string. With two values of the same meaning, such as 0 and nil, both runs could have the same result
 * although the target reads outside the input.
 */
const POISONS = [0x05, 0xa3] as const;

/** The result of a batch. */
export interface BatchResult {
  readonly cases: number;
  /** Number of inputs that the target refused. */
  readonly refused: number;
  /** CPU time of this thread; undefined where the system does not report it. */
  readonly cpuMs: number | undefined;
}

/** A case that broke a rule. `message` names the rule and the command that repeats the batch. */
export class FuzzFailure extends Error {
  override readonly name = "FuzzFailure";
}

/** Runs batch number `index` of a target. @throws {FuzzFailure} when a case breaks a rule. */
export async function runBatch(target: Target, seed: number, index: number): Promise<BatchResult> {
  const stream = `${target.name}/${index}`;
  const random = new SeededRandom(seed, stream);
  const mutator = new Mutator(random, target.words, target.msgpackAt);
  const subject = target.begin();
  const values = await generatedValues(target, hashText(`${seed}/${stream}`));
  const corpus = [...target.seeds];
  const startMs = threadCpuMs();
  let refused = 0;
  for (let i = 0; i < BATCH_CASES; i++) {
    const value = values[i];
    const pick = () => corpus[random.below(corpus.length)]!;
    // The first batch begins with the unchanged golden bytes.
    const golden = index === 0 ? target.seeds[i - values.length] : undefined;
    const input = value !== undefined ? subject.encode!(value)! : golden ?? mutator.mutate(pick(), pick());
    if (value !== undefined) corpus.push(input);
    try {
      const outcome = await checkCase(target, subject, input);
      if (outcome === undefined) refused++;
      if (value !== undefined && new Digest(value).hash !== outcome) {
        throw new Error("a generated value changes when it is encoded and decoded");
      }
      if (value !== undefined && target.isWidenable === true && outcome !== undefined) {
        await checkWidened(target, subject, input, outcome, i);
      }
    } catch (error) {
      throw failure(target, seed, index, input, error);
    }
  }
  try {
    await subject.finish?.();
  } catch (error) {
    throw failure(target, seed, index, undefined, error);
  }
  const endMs = threadCpuMs();
  const cpuMs = startMs === undefined || endMs === undefined ? undefined : endMs - startMs;
  if (cpuMs !== undefined && cpuMs > BATCH_CPU_MS_MAX) {
    throw failure(target, seed, index, undefined, new Error(`it took ${cpuMs} ms of CPU time`));
  }
  return { cases: BATCH_CASES, refused, cpuMs };
}

/**
 * @param hash the hash of the result from the short formats.
 * @throws {Error} when longer formats give another result.
 */
async function checkWidened(
  target: Target,
  subject: Subject,
  input: Uint8Array,
  hash: number,
  choice: number,
): Promise<void> {
  const wide = widened(input, target.msgpackAt!, choice);
  const { isRefusal, hash: wideHash } = await judge(target, subject, wide, POISONS[0]);
  if (isRefusal || wideHash !== hash) {
    throw new Error(`longer formats decode to another value: ${toHex(wide)}`);
  }
}

async function generatedValues(target: Target, seed: number): Promise<readonly unknown[]> {
  if (target.generated === undefined) return [];
  return await fc.sample(target.generated, { seed, numRuns: GENERATED_CASES });
}

/**
 * Runs the subject with one input.
 * @returns the hash of the result, or undefined when the input was refused.
 * @throws {Error} when a rule is broken.
 */
async function checkCase(target: Target, subject: Subject, input: Uint8Array): Promise<number | undefined> {
  const first = await judge(target, subject, input, POISONS[0]);
  if (target.isStateful === true) return first.isRefusal ? undefined : first.hash;
  const second = await judge(target, subject, input, POISONS[1]);
  if (first.hash !== second.hash || first.isRefusal !== second.isRefusal) {
    throw new Error("the bytes around the input have an influence");
  }
  if (first.isRefusal) return undefined;
  const encoded = subject.encode?.(first.value);
  if (encoded !== undefined) await checkRoundTrip(target, subject, encoded, first.hash);
  return first.hash;
}

/** The result of one decoding. */
interface Verdict {
  readonly isRefusal: boolean;
  readonly value: unknown;
  readonly hash: number;
}

async function judge(target: Target, subject: Subject, input: Uint8Array, poison: number): Promise<Verdict> {
  const start = MARGIN;
  const end = MARGIN + input.length;
  const bytes = new Uint8Array(input.length + 2 * MARGIN).fill(poison);
  bytes.set(input, start);
  let value: unknown;
  let isRefusal = false;
  takeRequestedBytes();
  try {
    value = subject.decode(bytes, start, end);
    if (value instanceof Promise) value = await value;
  } catch (error) {
    if (!isDeclared(error, target.refusals)) throw error;
    isRefusal = true;
    value = (error as Error).message;
  }
  const requested = takeRequestedBytes();
  const digest = new Digest(value, bytes, start, end);
  const weightMax = (target.weightMax ?? weightMaxOf)(input.length);
  if (requested > SCRATCH_BYTES_MAX + 4 * weightMax) {
    throw new Error(`arrays of ${requested} bytes were allocated`);
  }
  if (digest.weight > weightMax) {
    throw new Error(`the result has weight ${digest.weight}, which is more than ${weightMax}`);
  }
  if (!isUntouched(bytes, input, poison)) throw new Error("the input was changed");
  return { isRefusal, value, hash: digest.hash };
}

/** True if the error and all its causes are declared. If a target declares `Error`, its subclasses are not declared. */
function isDeclared(error: unknown, refusals: readonly ErrorClass[]): boolean {
  if (!(error instanceof Error)) return false;
  const fits = refusals.some((kind) => kind === Error ? error.constructor === Error : error instanceof kind);
  return fits && (error.cause === undefined || isDeclared(error.cause, refusals));
}

function isUntouched(bytes: Uint8Array, input: Uint8Array, poison: number): boolean {
  for (let i = 0; i < MARGIN; i++) {
    if (bytes[i] !== poison || bytes[bytes.length - 1 - i] !== poison) return false;
  }
  for (let i = 0; i < input.length; i++) if (bytes[MARGIN + i] !== input[i]) return false;
  return true;
}

async function checkRoundTrip(
  target: Target,
  subject: Subject,
  encoded: Uint8Array,
  hash: number,
): Promise<void> {
  const again = await judge(target, subject, encoded, POISONS[0]);
  if (again.isRefusal) throw new Error(`the encoded value is refused: ${toHex(encoded)}: ${again.value}`);
  if (again.hash !== hash) throw new Error(`the encoded value decodes to another value: ${toHex(encoded)}`);
  const twice = subject.encode!(again.value)!;
  const isStable = encoded.length === twice.length && encoded.every((byte, i) => byte === twice[i]);
  if (!isStable) throw new Error(`encoding is not stable: ${toHex(encoded)}, then ${toHex(twice)}`);
}

function failure(
  target: Target,
  seed: number,
  index: number,
  input: Uint8Array | undefined,
  cause: unknown,
): FuzzFailure {
  const what = cause instanceof Error ? `${cause.name}: ${cause.message}` : String(cause);
  const bytes = input === undefined ? "" : `\ninput: ${toHex(input)}`;
  return new FuzzFailure(
    `${target.name}: ${what}${bytes}\n` +
      `repeat: deno task fuzz --target "${target.name}" --seed ${seed} --batch ${index}`,
    { cause },
  );
}
