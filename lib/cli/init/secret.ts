/**
 * The text of an invitation: `serf1:BODY:CHECKSUM`. The body is the JSON list `[KEY, PROFILE, LABEL, ADDRESS...]` in
 * base64, and the checksum is the CRC-32 of that base64. The checksum only finds accidents, and nothing is encrypted.
 */
import type { Invitation } from "../../agent/invitation.ts";
import { attempt } from "../../base/attempt.ts";
import { decodeGoBase64, encodeBase64 } from "../../base/go_base64.ts";
import { crc32 } from "../../wire/crc32.ts";
import { CommandFailure } from "../command.ts";

const VERSION = "1";
/** Matches the start of a secret of any version. */
const START = /\bserf(\d+):/;
const BODY_AND_CHECKSUM = /^([A-Za-z0-9+/=]+):([0-9a-f]{8})/;

export function encodeSecret({ key, profile, label, addresses }: Invitation): string {
  const body = encodeBase64(new TextEncoder().encode(JSON.stringify([key, profile, label, ...addresses])));
  return `serf${VERSION}:${body}:${checksumOf(body)}`;
}

/** True if the text has the start of a secret. */
export function hasSecret(text: string): boolean {
  return START.test(text);
}

/**
 * @param text can have other text around the secret, and line breaks in it, as from a mail or a terminal.
 * @throws {CommandFailure} if the secret is missing or damaged. The message never quotes the input.
 */
export function decodeSecret(text: string): Invitation {
  const start = START.exec(text);
  if (start === null) {
    throw new CommandFailure(
      `The input has no secret, which begins with 'serf${VERSION}:'. 'serf init -print' on a member prints it`,
    );
  }
  if (start[1] !== VERSION) {
    throw new CommandFailure("The secret comes from a later version of Serf. Install that version here");
  }
  const rest = text.slice(start.index + start[0].length).replace(/\s/g, "");
  const [, body = "", checksum] = BODY_AND_CHECKSUM.exec(rest) ?? [];
  const invitation = checksum === checksumOf(body) ? attempt(() => decodeBody(body)) : undefined;
  if (invitation !== undefined) return invitation;
  throw new CommandFailure("The secret is incomplete or damaged. Copy all of it again, as one line");
}

function decodeBody(body: string): Invitation | undefined {
  const parts: unknown = JSON.parse(new TextDecoder().decode(decodeGoBase64(body)));
  if (!Array.isArray(parts) || !parts.every((part) => typeof part === "string")) return undefined;
  const [key = "", profile = "", label = "", ...addresses] = parts;
  return addresses.length === 0 ? undefined : { key, profile, label, addresses };
}

function checksumOf(body: string): string {
  return crc32(new TextEncoder().encode(body)).toString(16).padStart(8, "0");
}
