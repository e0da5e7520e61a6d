/**
 * Parses and formats snapshot file lines, using HashiCorp's format. See interfaces.md 5 and protocol.md D.11.
 * ```
 * alive: NAME IP:PORT     NAME may contain spaces; IPv6 addresses are in brackets
 * not-alive: NAME
 * clock: N                event-clock: N      query-clock: N        (decimal)
 * leave
 * # failed: NAME IP:PORT  follows the `not-alive` line of a member that failed
 * # failed-at: NAME MS    when that member failed, in milliseconds since the Unix epoch
 * # self: NAME            follows the `alive` line of the node that wrote the file
 * # abandoned: NAME       the search for this `alive` member has ended (missing_members.ts)
 * # partner: JSON         a member that hosts one of this node's services (partners.ts)
 * coordinate: ...         # ...               (ignored)
 * ```
 * Our additions are written as comments, so that HashiCorp's agents ignore them. Each applies
 * until the member's next `alive` or `not-alive` line. Put new data on a new line: a reader drops a `failed` line
 * that has an extra field.
 *
 * Every line must end with a newline. A crash can leave the last line unterminated, in which case the line is ignored.
 */
import { Address, parseIp } from "../../base/address.ts";
import { splitHostPort } from "../../base/host_port.ts";
import { parseJson } from "../../base/json.ts";
import { mapOf, NUMBER, objectOf, type Of, readStored, TEXT } from "../../base/schema.ts";
import { decodeText } from "../../wire/text.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";

/** `goneAtMs` is missing while the member is alive. An entry without tags removes the partner. */
const PARTNER = objectOf({ name: TEXT, tags: mapOf(TEXT), goneAtMs: NUMBER }, ["goneAtMs"]);
export type Partner = Of<typeof PARTNER>;

/** The state that a snapshot records. */
export interface SnapshotState {
  /** Live members by name, in the order they appear in the file. */
  readonly alive: Map<string, Address>;
  /** Failed members by name, with the most recent failure last. */
  readonly failed: Map<string, Address>;
  /** When each member in `failed` failed, in milliseconds since the Unix epoch. Missing in old files. */
  readonly failedAtMs: Map<string, number>;
  /** The names in `alive` that this node itself has used. */
  readonly ownNames: Set<string>;
  /** The names in `alive` that are no longer searched for. */
  readonly abandoned: Set<string>;
  /** By name. A failed partner stays here after the search has removed it from `failed`. */
  readonly partners: Map<string, Partner>;
  /** The highest Lamport time seen in a join or leave message, or 0 if none. */
  clock: LamportTime;
  /** The highest Lamport time seen in a user event, or 0 if none. */
  eventClock: LamportTime;
  /** The highest Lamport time seen in a query, or 0 if none. */
  queryClock: LamportTime;
}

/** The result of {@linkcode replaySnapshot}. */
export interface ReplayedSnapshot {
  readonly state: SnapshotState;
  /** True if it is safe to append. False if a crash left an incomplete last line or NUL bytes in the file. */
  readonly isClean: boolean;
  /** True if the node has left the cluster and has not joined again. Always false with `rejoinAfterLeave`. */
  readonly hasLeft: boolean;
}

/** Options and callbacks for {@linkcode replaySnapshot}. */
export interface ReplayOptions {
  /** True to ignore `leave` lines. */
  readonly rejoinAfterLeave: boolean;
  /**
   * Called for each malformed line, with the same message that HashiCorp's agents log. Not called for lines with
   * embedded NUL bytes.
   */
  warn(text: string): void;
  /** Called for each `leave` line, even if the line is ignored. */
  onLeave(): void;
}

const NEWLINE = 0x0a;
/** Matches a well-formed entry. Checking the prefix is not enough: an unrelated file might contain `clock: utc`. */
const ENTRY = /^(?:alive: .*:\d+|not-alive: .*|(?:event-|query-)?clock: \d+|coordinate: \{.*|leave)$/s;
/** Every entry starts with one of these prefixes. */
const BEGINNINGS = [
  "alive: ",
  "not-alive: ",
  "clock: ",
  "event-clock: ",
  "query-clock: ",
  "coordinate: ",
  "leave",
];

/** True if this node name can be written to a line and read back unchanged. */
export function isRecordable(name: string): boolean {
  return !name.includes("\n") && !name.includes("\0");
}

export function aliveLine(name: string, address: Address): string {
  return `alive: ${name} ${address}\n`;
}

export function notAliveLine(name: string): string {
  return `not-alive: ${name}\n`;
}

export function failedLine(name: string, address: Address): string {
  return `# failed: ${name} ${address}\n`;
}

export function failedAtLine(name: string, atMs: number): string {
  return `# failed-at: ${name} ${Math.floor(atMs)}\n`;
}

export function selfLine(name: string): string {
  return `# self: ${name}\n`;
}

export function abandonedLine(name: string): string {
  return `# abandoned: ${name}\n`;
}

export function partnerLine(partner: Partner): string {
  return `# partner: ${JSON.stringify(partner)}\n`;
}

/** Adds, changes or removes a partner. @returns false if that changes nothing. */
export function setPartner({ partners }: Readonly<SnapshotState>, partner: Partner): boolean {
  if (Object.keys(partner.tags).length === 0) return partners.delete(partner.name);
  if (JSON.stringify(partners.get(partner.name)) === JSON.stringify(partner)) return false;
  partners.set(partner.name, partner);
  return true;
}

/** Removes a member from the state. @returns false if the member was not listed. */
export function unlist(state: Readonly<SnapshotState>, name: string): boolean {
  for (const notes of [state.failedAtMs, state.ownNames, state.abandoned]) notes.delete(name);
  const wasPartner = state.partners.delete(name);
  return state.alive.delete(name) || state.failed.delete(name) || wasPartner;
}

/** Formats a snapshot line for a Lamport clock. @param time the latest Lamport time that this node has seen. */
export function clockLine(kind: "clock" | "event-clock" | "query-clock", time: LamportTime): string {
  return `${kind}: ${time}\n`;
}

export const LEAVE_LINE = "leave\n";

/** Serializes `state` as a compacted snapshot. @param hasLeft true if the local node has left. */
export function compactText(state: SnapshotState, hasLeft: boolean): string {
  const lines: string[] = [];
  for (const [name, address] of state.alive) lines.push(aliveLine(name, address));
  lines.push(
    clockLine("clock", state.clock),
    clockLine("event-clock", state.eventClock),
    clockLine("query-clock", state.queryClock),
  );
  for (const [name, address] of state.failed) lines.push(failedLine(name, address));
  for (const [name, atMs] of state.failedAtMs) lines.push(failedAtLine(name, atMs));
  for (const name of state.ownNames) lines.push(selfLine(name));
  for (const name of state.abandoned) lines.push(abandonedLine(name));
  for (const partner of state.partners.values()) lines.push(partnerLine(partner));
  if (hasLeft) lines.push(LEAVE_LINE);
  return lines.join("");
}

/**
 * True if the file looks like a snapshot. One well-formed entry is enough. A file also qualifies if it contains only
 * comments, blank lines and truncated entries.
 */
export function isSnapshot(bytes: Uint8Array): boolean {
  let hasOtherText = false;
  for (let start = 0; start < bytes.length;) {
    const newline = bytes.indexOf(NEWLINE, start);
    const end = newline < 0 ? bytes.length : newline;
    const line = lineAt(bytes, start, end);
    const zero = line.indexOf("\0");
    if (ENTRY.test(line)) return true;
    const isCutEntry = zero >= 0 ? beginsEntry(line.slice(0, zero)) : newline < 0 && beginsEntry(line);
    hasOtherText ||= !isCutEntry && !line.startsWith("#") && line.trim() !== "";
    start = end + 1;
  }
  return !hasOtherText;
}

function beginsEntry(text: string): boolean {
  return BEGINNINGS.some((beginning) => beginning.startsWith(text) || text.startsWith(beginning));
}

/** Reads the content of a snapshot file. Malformed lines are skipped. */
export function replaySnapshot(bytes: Uint8Array, options: ReplayOptions): ReplayedSnapshot {
  const state: SnapshotState = {
    alive: new Map(),
    failed: new Map(),
    failedAtMs: new Map(),
    ownNames: new Set(),
    abandoned: new Set(),
    partners: new Map(),
    clock: 0n,
    eventClock: 0n,
    queryClock: 0n,
  };
  let start = 0;
  let hasLeft = false;
  for (;;) {
    const end = bytes.indexOf(NEWLINE, start);
    if (end < 0) break;
    const line = lineAt(bytes, start, end);
    replayLine(line, state, options);
    // After a `leave` line, the node counts as rejoined once the snapshot lists at least two live members. A single
    // member proves nothing, because the node always adds itself at startup.
    if (line === "leave") hasLeft = !options.rejoinAfterLeave;
    else if (state.alive.size > 1) hasLeft = false;
    start = end + 1;
  }
  return { state, isClean: start === bytes.length && !bytes.includes(0), hasLeft };
}

/** Returns the address recorded for a member in a snapshot, ignoring any `leave` lines. */
export function addressIn(snapshot: Uint8Array, name: string): Address | undefined {
  const ignore = () => {};
  return replaySnapshot(snapshot, { rejoinAfterLeave: true, warn: ignore, onLeave: ignore }).state.alive.get(
    name,
  );
}

/** Decodes a line, skipping leading NUL bytes. A power failure can leave NUL bytes in place of lost data. */
function lineAt(bytes: Uint8Array, start: number, end: number): string {
  while (start < end && bytes[start] === 0) start++;
  return decodeText(bytes, start, end);
}

function replayLine(line: string, state: SnapshotState, options: ReplayOptions): void {
  // Skip lines containing NUL bytes, which indicate data lost in a power failure.
  if (line.includes("\0")) return;
  if (line === "leave") return replayLeave(state, options);
  if (line.startsWith("coordinate: ")) return;
  const colon = line.indexOf(": ");
  const value = line.slice(colon + 2);
  switch (colon < 0 ? "" : line.slice(0, colon)) {
    case "alive":
      return replayAlive(line, value, state, options);
    case "not-alive":
      return void unlist(state, value);
    case "# failed":
      return replayFailed(value, state);
    case "# failed-at":
      return replayFailedAt(value, state);
    case "# self":
      if (state.alive.has(value)) state.ownNames.add(value);
      return;
    case "# abandoned":
      if (state.alive.has(value)) state.abandoned.add(value);
      return;
    case "# partner":
      return replayPartner(value, state);
    case "clock":
      state.clock = parseTime(value, "clock", options) ?? state.clock;
      return;
    case "event-clock":
      state.eventClock = parseTime(value, "event clock", options) ?? state.eventClock;
      return;
    case "query-clock":
      state.queryClock = parseTime(value, "query clock", options) ?? state.queryClock;
      return;
    default:
      if (!line.startsWith("#")) options.warn(`Unrecognized snapshot line: ${line}`);
  }
}

function replayLeave(state: SnapshotState, options: ReplayOptions): void {
  options.onLeave();
  if (options.rejoinAfterLeave) return;
  // Ctrl-C makes an agent leave, which doesn't bring its failed partners back.
  const failed = [...state.partners.values()].filter(({ goneAtMs }) => goneAtMs !== undefined);
  for (const name of [...state.alive.keys(), ...state.failed.keys()]) unlist(state, name);
  for (const partner of failed) setPartner(state, partner);
  state.clock = 0n;
  state.eventClock = 0n;
  state.queryClock = 0n;
}

function replayAlive(line: string, value: string, state: SnapshotState, options: ReplayOptions): void {
  const member = parseMember(value);
  if (member === undefined) return options.warn(`Failed to parse address: ${line}`);
  // Delete the old entry first, so that the new entry is the last one in the Map.
  unlist(state, member.name);
  state.alive.set(member.name, member.address);
}

function replayFailed(value: string, { alive, failed }: SnapshotState): void {
  const member = parseMember(value);
  if (member !== undefined && !alive.has(member.name)) failed.set(member.name, member.address);
}

function replayFailedAt(value: string, { failed, failedAtMs }: SnapshotState): void {
  const [, name, atMs] = /^(.*) (\d{1,15})$/s.exec(value) ?? [];
  if (name !== undefined && failed.has(name)) failedAtMs.set(name, Number(atMs));
}

function replayPartner(value: string, state: SnapshotState): void {
  const partner = readStored(PARTNER, parseJson(value));
  if (partner !== undefined) setPartner(state, partner);
}

function parseMember(text: string): { name: string; address: Address } | undefined {
  const space = text.lastIndexOf(" ");
  const address = space < 0 ? undefined : parseAddress(text.slice(space + 1));
  return address && { name: text.slice(0, space), address };
}

function parseAddress(text: string): Address | undefined {
  try {
    const { host, port } = splitHostPort(text);
    const ip = parseIp(host);
    if (ip === undefined || !/^[0-9]{1,5}$/.test(port) || Number(port) > 65_535) return undefined;
    return Address.fromBytes(ip, Number(port));
  } catch {
    return undefined;
  }
}

/** Parses a number like Go's `strconv.ParseUint`, with the same error messages. */
function parseTime(text: string, what: string, options: ReplayOptions): LamportTime | undefined {
  const isNumber = /^[0-9]+$/.test(text);
  if (isNumber && isUint64(text)) return BigInt(text);
  const fault = isNumber ? "value out of range" : "invalid syntax";
  options.warn(`Failed to convert ${what} time: strconv.ParseUint: parsing "${text}": ${fault}`);
  return undefined;
}

/** True if the number fits in 64 bits. Checks the length first, because `BigInt` is slow on long strings. */
function isUint64(digits: string): boolean {
  const significant = digits.replace(/^0+/, "");
  return significant.length <= 20 && BigInt(significant) < 2n ** 64n;
}
