/**
 * The text of an invitation: `serf1:BODY:CHECKSUM`. The body is the JSON list `[KEY, PROFILE, LABEL, ADDRESS...]` in
 * base64, and the checksum is the CRC-32 of that base64. The checksum only finds accidents, and nothing is encrypted.
 *
 * `serf2:` is the same for a cluster with `-access=group`. Version 1.3.0 refuses it, and so cannot set up an open host.
 */
import type { Invitation } from "../../agent/invitation.ts";
import { attempt } from "../../base/attempt.ts";
import { decodeGoBase64, encodeBase64 } from "../../base/go_base64.ts";
import { crc32 } from "../../wire/crc32.ts";
import { CommandFailure } from "../command.ts";

const OPEN = "1";
const RESTRICTED = "2";
/** Every body begins with `["`, which is `Wy` in base64. So a host with the name `serf1` is no start of a secret. */
const COMPLETE = /serf([12]):(Wy[A-Za-z0-9+/=]+):([0-9a-f]{8})/;
const START = /serf\d+:/;
const LATER = /serf(?![12]:)\d+:[\w+/=-]{40}/;
/** What mail, terminals and JSON put into a long line: breaks, marks of a quotation, and escapes. */
const WRAPPING = /\\+[nrt]?|[\s>]/g;

export function encodeSecret({ key, profile, label, addresses, isRestricted }: Invitation): string {
  const body = encodeBase64(new TextEncoder().encode(JSON.stringify([key, profile, label, ...addresses])));
  const version = isRestricted ? RESTRICTED : OPEN;
  return `serf${version}:${body}:${checksumOf(version, body)}`;
}

/** True if the text has the start of a secret. */
export function hasSecret(text: string): boolean {
  return START.test(text);
}

/** True if the text has a secret up to its end, which can still be damaged. */
export function hasWholeSecret(text: string): boolean {
  return COMPLETE.test(text.replace(WRAPPING, ""));
}

/**
 * @param text can have other text around the secret, and line breaks in it, as from a mail or a terminal.
 * @throws {CommandFailure} if the secret is missing or damaged. The message never quotes the input.
 */
export function decodeSecret(text: string): Invitation {
  const plain = text.replace(WRAPPING, "");
  const [, version = "", body = "", checksum] = COMPLETE.exec(plain) ?? [];
  const invitation = checksum === checksumOf(version, body) ? attempt(() => decodeBody(body)) : undefined;
  if (invitation === undefined) throw new CommandFailure(faultOf(plain));
  return version === RESTRICTED ? { ...invitation, isRestricted: true } : invitation;
}

function faultOf(text: string): string {
  if (LATER.test(text)) return "The secret comes from a later version of Serf. Install that version here";
  if (hasSecret(text)) return "The secret is incomplete or damaged. Copy all of it again, as one line";
  return "The input has no secret, which begins with 'serf1:' or 'serf2:'. 'serf init -print' on a member prints it";
}

function decodeBody(body: string): Invitation | undefined {
  const parts: unknown = JSON.parse(new TextDecoder().decode(decodeGoBase64(body)));
  if (!Array.isArray(parts) || !parts.every((part) => typeof part === "string")) return undefined;
  const [key = "", profile = "", label = "", ...addresses] = parts;
  return addresses.length === 0 ? undefined : { key, profile, label, addresses };
}

/** Covers the digit of `serf2:` too, so that no slip opens a host. */
function checksumOf(version: string, body: string): string {
  const covered = version === OPEN ? body : `${version}:${body}`;
  return crc32(new TextEncoder().encode(covered)).toString(16).padStart(8, "0");
}
