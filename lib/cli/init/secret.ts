/**
 * Encodes and decodes join secrets, which have the form `PREFIX:BODY:CHECKSUM`. The body is a base64-encoded JSON
 * array, and is not encrypted. The checksum is a CRC-32, and only detects accidental corruption.
 *
 * The prefix identifies the format:
 * - `serf1` is the basic format. The array is `[KEY, PROFILE, LABEL, ADDRESS...]`.
 * - `serf2` is for clusters with `-access=group`. The array is the same as in `serf1`.
 * - `serf3` is for named clusters. The array starts with three extra fields: `NAME, PORT, ACCESS`.
 *
 * `serf3` is also used for the default cluster if the port is not 7946. NAME is then `default`.
 *
 * Give each new format its own prefix, so that a host which cannot honor a secret rejects it.
 */
import { DEFAULT_CLUSTER, isClusterName } from "../../access/clusters.ts";
import type { Invitation } from "../../agent/invitation.ts";
import { attempt } from "../../base/attempt.ts";
import { encodeBase64 } from "../../base/base64.ts";
import { decodeGoBase64 } from "../../base/go_base64.ts";
import { crc32 } from "../../wire/crc32.ts";
import { CommandFailure } from "../command.ts";
import { isPort } from "./ports.ts";

const OPEN = "1";
const RESTRICTED = "2";
const NAMED = "3";
/** Every body begins with `["`, or `Wy` in base64. This keeps a host named `serf1` from being mistaken for a secret. */
const COMPLETE = /serf([123]):(Wy[A-Za-z0-9+/=]+):([0-9a-f]{8})/;
const START = /serf\d+:/;
const LATER = /serf(?![123]:)\d+:[\w+/=-]{40}/;
/** Matches what email clients, terminals and JSON insert into a long line: line breaks, quote markers and escapes. */
const WRAPPING = /\\+[nrt]?|[\s>]/g;

export function encodeSecret(
  { key, profile, label, addresses, isRestricted, cluster, port }: Invitation,
): string {
  const head = port === undefined
    ? []
    : [cluster ?? DEFAULT_CLUSTER, `${port}`, isRestricted ? "group" : "open"];
  const body = encodeBase64(
    new TextEncoder().encode(JSON.stringify([...head, key, profile, label, ...addresses])),
  );
  const version = port !== undefined ? NAMED : isRestricted ? RESTRICTED : OPEN;
  return `serf${version}:${body}:${checksumOf(version, body)}`;
}

/** True if the text contains the start of a secret. */
export function hasSecret(text: string): boolean {
  return START.test(text);
}

/** True if the text contains a complete secret. The checksum is not verified. */
export function hasWholeSecret(text: string): boolean {
  return COMPLETE.test(text.replace(WRAPPING, ""));
}

/**
 * @param text may include surrounding text and line breaks, as when the secret is pasted from an email or a terminal.
 * @throws {CommandFailure} if the secret is missing or corrupted. The message never quotes the input.
 */
export function decodeSecret(text: string): Invitation {
  const plain = text.replace(WRAPPING, "");
  const [, version = "", body = "", checksum] = COMPLETE.exec(plain) ?? [];
  const invitation = checksum === checksumOf(version, body)
    ? attempt(() => decodeBody(version, body))
    : undefined;
  if (invitation === undefined) throw new CommandFailure(faultOf(plain));
  return invitation;
}

function faultOf(text: string): string {
  if (LATER.test(text)) {
    return "The secret was created by a newer version of Serf. Install that version on this host";
  }
  if (hasSecret(text)) return "The secret is incomplete or damaged. Copy all of it again, as one line";
  return "No join secret found in the input. A secret starts with 'serf1:', 'serf2:' or 'serf3:'. " +
    "To get one, run 'serf init -print' on a member";
}

function decodeBody(version: string, body: string): Invitation | undefined {
  const parts: unknown = JSON.parse(new TextDecoder().decode(decodeGoBase64(body)));
  if (!Array.isArray(parts) || !parts.every((part) => typeof part === "string")) return undefined;
  const head = version === NAMED
    ? decodeHead(parts.splice(0, 3))
    : version === RESTRICTED
    ? { isRestricted: true }
    : {};
  const [key = "", profile = "", label = "", ...addresses] = parts;
  return head === undefined || addresses.length === 0
    ? undefined
    : { key, profile, label, addresses, ...head };
}

/** The cluster name must be validated, because it becomes part of paths that root writes to. */
function decodeHead([cluster = "", portText, access]: readonly string[]): Partial<Invitation> | undefined {
  const port = Number(portText);
  if (!isClusterName(cluster) || !isPort(port)) return undefined;
  return {
    ...cluster !== DEFAULT_CLUSTER && { cluster },
    port,
    ...access !== "open" && { isRestricted: true },
  };
}

/** From `serf2` on, the checksum also covers the version digit, so that a typo cannot turn off access restrictions. */
function checksumOf(version: string, body: string): string {
  const covered = version === OPEN ? body : `${version}:${body}`;
  return crc32(new TextEncoder().encode(covered)).toString(16).padStart(8, "0");
}
