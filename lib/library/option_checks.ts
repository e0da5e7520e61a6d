/** Validates a member's options and converts them to Serf options. */
import { DEFAULT_PORT } from "../agent/config/address_choice.ts";
import { attempt } from "../base/attempt.ts";
import { decodeGoBase64 } from "../base/go_base64.ts";
import { splitJoinAddress } from "../base/host_port.ts";
import { isKeyLength } from "../memberlist/network/keyring.ts";
import { PROFILES } from "../memberlist/options.ts";
import { SERF_DEFAULTS } from "../serf/option_defaults.ts";
import { resolveSerfOptions, type SerfOptions, USER_EVENT_BYTES_LIMIT } from "../serf/options.ts";
import type { LibraryPlatform } from "./library_platform.ts";
import type { MemberOptions } from "./member_options.ts";
import { PACKET_SIZE_MAX, PACKET_SIZE_MIN } from "../base/packet_sizes.ts";

type OptionType = "string" | "number" | "boolean" | "object" | "function" | "list of strings";
type OptionTypes<T> = Readonly<Record<keyof T, OptionType | `${OptionType} or ${OptionType}`>>;

const MEMBER_OPTIONS: OptionTypes<MemberOptions> = {
  name: "string",
  bind: "string",
  advertise: "string",
  join: "list of strings",
  keepJoining: "boolean",
  tags: "object",
  encryptKey: "string or list of strings",
  snapshot: "string",
  profile: "string",
  label: "string",
  messageBytesMax: "number",
  packetSize: "number",
  disableDeathWatch: "boolean",
  signal: "object",
  log: "function",
};

/**
 * Catches misspelled options from JavaScript callers. A typo in `encryptKey`, for example, would leave the member open
 * to anyone.
 * @throws {TypeError} if an option is unknown or has the wrong type.
 */
export function checkOptions<T extends object>(options: T, types: OptionTypes<T>): void {
  if (typeOf(options) !== "object" || options === null) {
    throw new TypeError(`The options must be an object with the fields ${Object.keys(types).join(", ")}`);
  }
  for (const [name, value] of Object.entries(options)) {
    if (!Object.hasOwn(types, name)) {
      throw new TypeError(`There is no option "${name}". The options are ${Object.keys(types).join(", ")}`);
    }
    const type = types[name as keyof T];
    if (value !== undefined && !type.split(" or ").includes(typeOf(value))) {
      throw new TypeError(`The option "${name}" must be ${type === "object" ? "an" : "a"} ${type}`);
    }
  }
}

function typeOf(value: unknown): string {
  const isList = Array.isArray(value) && value.every((item) => typeof item === "string");
  return isList ? "list of strings" : typeof value;
}

/** @throws {Error} if an option is invalid. The message names the option. */
export function toSerfOptions(options: MemberOptions, platform: LibraryPlatform): SerfOptions {
  checkOptions(options, MEMBER_OPTIONS);
  const { name = platform.hostname(), profile = "lan", label = "" } = options;
  if (!Object.hasOwn(PROFILES, profile)) throw new Error(`profile must be lan, wan or local, not ${profile}`);
  const tags = toTags(options.tags ?? {});
  const { messageBytesMax = SERF_DEFAULTS.userEventBytesMax, packetSize = PACKET_SIZE_MAX } = options;
  checkRange("messageBytesMax", messageBytesMax, 1, USER_EVENT_BYTES_LIMIT);
  checkRange("packetSize", packetSize, PACKET_SIZE_MIN, PACKET_SIZE_MAX);
  return resolveSerfOptions({
    memberlist: { name, profile, label, packetBytesMax: packetSize, deathWatch: !options.disableDeathWatch },
    tags,
    userEventBytesMax: messageBytesMax,
    // Rejoin at startup even after a graceful leave, because applications leave the cluster every time they exit.
    rejoinAfterLeave: true,
  });
}

function checkRange(option: keyof MemberOptions, value: number, least: number, most: number): void {
  if (Number.isInteger(value) && value >= least && value <= most) return;
  throw new RangeError(`${option} must be a whole number from ${least} to ${most}, not ${value}`);
}

/**
 * Validates the `join` option and returns its addresses.
 * @throws {TypeError} if `join` is not an array of addresses. Typical mistakes are a single string or an `undefined`
 *   element.
 */
export function toAddresses(join: readonly string[] | undefined): readonly string[] {
  if (join === undefined) return [];
  // Trim whitespace, because applications often build the list by splitting a string such as "10.0.0.1, 10.0.0.2".
  if (Array.isArray(join) && join.every(hasHost)) return join.map((address) => address.trim());
  throw new TypeError(`join must be a list of addresses, such as ["10.0.0.1"], not ${JSON.stringify(join)}`);
}

/**
 * Matches two common mistakes in a join address: a URL, or a list separated by commas or spaces. In the `NAME/ADDRESS`
 * form, the name is allowed to contain commas and spaces.
 */
const NO_ADDRESS = /:\/\/|[,\s][^/]*$/;

function hasHost(address: string): boolean {
  return !!attempt(() => splitJoinAddress(address.trim(), DEFAULT_PORT))?.host &&
    !NO_ADDRESS.test(address.trim());
}

/**
 * Validates a tags object and converts it to a `Map`.
 * @throws {TypeError} if a JavaScript caller passes an array, a `Map`, or a non-string tag value.
 */
export function toTags(tags: Readonly<Record<string, string>>): Map<string, string> {
  if (typeof tags !== "object" || tags === null || Symbol.iterator in tags) {
    throw new TypeError('Tags must be an object, such as { role: "api" }');
  }
  const entries = Object.entries(tags);
  const wrong = entries.find(([, value]) => typeof value !== "string");
  if (wrong !== undefined) throw new TypeError(`The tag "${wrong[0]}" is not a string`);
  return new Map(entries);
}

/**
 * Decodes the `encryptKey` option into a list of keys. The first key is used for encryption.
 * @throws {Error} if a key is invalid. The message describes the expected format.
 */
export function decodeKeys(encryptKey: MemberOptions["encryptKey"]): Uint8Array[] {
  if (encryptKey === undefined) return [];
  // Treat an empty list as an invalid key. Otherwise, a secret that failed to load could silently disable encryption.
  if (encryptKey.length === 0) return [decodeKey("")];
  return [encryptKey].flat().map(decodeKey);
}

function decodeKey(encryptKey: string): Uint8Array {
  const key = attempt(() => decodeGoBase64(encryptKey.trim()));
  if (key !== undefined && isKeyLength(key.length)) return key;
  throw new Error(
    "encryptKey is not a key: it must have 16, 24 or 32 bytes in base64, as `serf keygen` prints it",
  );
}
