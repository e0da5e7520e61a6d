/**
 * Encodes and decodes the service instances ("copies") that a member advertises in its metadata. See protocol.md D.9.
 * The data comes after the member's tags and a one-byte version number (`ExtensionLevel` in tags.ts). It starts with a
 * flat array that has three values per instance:
 * ```
 * service   the service name, or an index into the member's tags
 * value     a string, or nil to use the value of the tag that `service` refers to
 * number    state + 8 * weight; the default weight is encoded as 0
 * ```
 * An optional second array holds the deployment status:
 * - the indexes of the instances that are being deployed
 * - the names of deployments whose last run failed on this member (limited to deployments that the cluster retains so
 *   that offline hosts can catch up)
 *
 * The second array is omitted when empty.
 */
import { NO_BYTES } from "../../base/bytes.ts";
import { WireError } from "../../base/errors.ts";
import {
  COPY_STATES,
  DEFAULT_WEIGHT,
  type ServiceCopy,
  type ServiceNews,
  WEIGHT_MAX,
} from "../../base/service_copy.ts";
import { MsgpackReader } from "../../wire/msgpack_reader.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";

type Tag = readonly [key: string, value: string];
type TagList = readonly Tag[];
type TagLookup = (index: number) => Tag | undefined;

const STATES_MAX = 8;
/** MessagePack encodes integers below this limit in a single byte. */
const INDEX_LIMIT = 0x80;

const NO_RUNS: readonly string[] = Object.freeze([]);

const reader = new MsgpackReader();

/**
 * Encodes service instances and their deployment status. To fit within `bytesMax`, data is dropped in this order:
 * 1. The names of failed deployments.
 * 2. The rest of the deployment status.
 * 3. All the instances, leaving an empty result.
 * @param tags the member's tags, in encoding order.
 */
export function encodeNews({ copies, failedRuns }: ServiceNews, tags: TagList, bytesMax: number): Uint8Array {
  const first = encodeCopies(copies, tags);
  const seconds = [
    encodeRuns(copies, failedRuns),
    encodeRuns(copies, failedRuns.length > 0 ? [""] : []),
    NO_BYTES,
  ];
  const second = seconds.find(({ length }) => first.length + length <= bytesMax);
  return second === undefined ? NO_BYTES : Uint8Array.of(...first, ...second);
}

/** @returns undefined if the encoded service instances are missing or malformed. Never throws. */
export function decodeNews(bytes: Uint8Array, tagAt: TagLookup): ServiceNews | undefined {
  reader.reset(bytes, 0);
  const all = bytes.length === 0 ? undefined : unlessMalformed(() => readCopies(bytes, tagAt));
  if (all === undefined) return undefined;
  // This is the usual case, and metrics decode it for every member.
  if (all.length <= 1 && reader.position === bytes.length) return { copies: all, failedRuns: NO_RUNS };
  const runs = reader.position < bytes.length ? unlessMalformed(() => readRuns(bytes)) ?? [] : [];
  // Remove duplicate instances. A three-byte entry can refer to a long tag value, so duplicates could turn a small
  // input into a very large result.
  const copies = all.map((copy, i) => runs.includes(i) ? { ...copy, isAtWork: true } : copy).filter((
    copy,
    i,
  ) => all.findIndex(({ service, value }) => service === copy.service && value === copy.value) === i);
  const failedRuns = runs.filter((entry, i): entry is string =>
    typeof entry === "string" && runs.indexOf(entry) === i
  );
  return { copies, failedRuns };
}

function encodeCopies(copies: readonly ServiceCopy[], tags: TagList): Uint8Array {
  const writer = new MsgpackWriter().arrayHeader(3 * copies.length);
  for (const { service, value, state, weight } of copies) {
    const index = tags.findIndex(([key]) => key === service);
    const hasIndex = index >= 0 && index < INDEX_LIMIT;
    if (hasIndex) writer.uint(index);
    else writer.string(service);
    if (hasIndex && tags[index]![1] === value) writer.nil();
    else writer.string(value);
    writer.uint(COPY_STATES.indexOf(state) + STATES_MAX * (weight === DEFAULT_WEIGHT ? 0 : weight));
  }
  return writer.copy();
}

function encodeRuns(copies: readonly ServiceCopy[], failedRuns: readonly string[]): Uint8Array {
  const atWork = copies.flatMap(({ isAtWork }, index) => isAtWork && index < INDEX_LIMIT ? index : []);
  if (atWork.length + failedRuns.length === 0) return NO_BYTES;
  const writer = new MsgpackWriter().arrayHeader(atWork.length + failedRuns.length);
  for (const index of atWork) writer.uint(index);
  for (const name of failedRuns) writer.string(name);
  return writer.copy();
}

function readCopies(bytes: Uint8Array, tagAt: TagLookup): ServiceCopy[] {
  // An array that grows by `push` reserves room for 17 elements. The reader has checked the length against the input.
  const copies = new Array<ServiceCopy>(Math.floor(reader.arrayHeader() / 3));
  for (let i = 0; i < copies.length; i++) {
    const tag = bytes[reader.position]! < INDEX_LIMIT ? tagAt(reader.uint(INDEX_LIMIT)) : undefined;
    const service = tag?.[0] ?? reader.string();
    const value = tag !== undefined && reader.takeNil() ? tag[1] : reader.string();
    const number = reader.uint(STATES_MAX * (WEIGHT_MAX + 1) - 1);
    const state = COPY_STATES[number % STATES_MAX] ?? "unknown";
    copies[i] = { service, value, state, weight: Math.floor(number / STATES_MAX) || DEFAULT_WEIGHT };
  }
  return copies;
}

function readRuns(bytes: Uint8Array): (number | string)[] {
  return Array.from(
    { length: reader.arrayHeader() },
    () => bytes[reader.position]! < INDEX_LIMIT ? reader.uint(INDEX_LIMIT) : reader.string(),
  );
}

function unlessMalformed<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    return undefined;
  }
}
