/**
 * Parses the signature file, `serf.sig`, and checks that it matches the version being deployed. The file contains a
 * manifest in `sha256sum` format, followed by an SSH signature of the manifest. See docs/signing.md.
 *
 * Error messages never quote unverified text. They also omit file hashes, because an attacker could use a hash to
 * brute-force a secret in a file such as `.env`.
 */
import { createHash } from "node:crypto";
import { printableLine } from "../../base/printable.ts";
import { SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import { SignatureError } from "./signature_error.ts";

/** `sha256sum` prints this name for standard input. No file in a version can have it. */
export const PAYLOAD_NAME = "-";
/** Enough for 16 files with long paths, and a certificate with the largest RSA key. */
export const SIGNATURE_BYTES_MAX = 32 * 1024;

const NAME_LENGTH_MAX = 128;
const SIGNATURE_START = /(?<=^|\n)-----BEGIN SSH SIGNATURE-----/;
const SIGNATURE =
  /^-----BEGIN SSH SIGNATURE-----\r?\n[A-Za-z0-9+/=\r\n]+-----END SSH SIGNATURE-----[ \t\r\n]*$/;
/** `sha256sum` starts a line with a backslash if it has escaped a character in the path. */
const MANIFEST_LINE = /^\\?([0-9a-fA-F]{64}) [ *](.*[^/])$/s;
/** Windows PowerShell starts a file with these bytes. */
const UTF_16_MARK = "\xff\xfe";
const SIGN_AGAIN = "Sign the version again";

/** SHA-256 hashes in lowercase hexadecimal, by file name. */
export type Hashes = ReadonlyMap<string, string>;

export interface SignatureFile {
  /** Exactly the bytes that were signed. */
  readonly manifest: Uint8Array;
  /** The armored signature, as `ssh-keygen` reads it. */
  readonly signature: string;
}

/** @throws {SignatureError} */
export function splitSignatureFile(bytes: Uint8Array): SignatureFile {
  if (bytes.length > SIGNATURE_BYTES_MAX) {
    throw new SignatureError(
      `${SIGNATURE_FILE} is larger than ${
        SIGNATURE_BYTES_MAX / 1024
      } KiB. List only the payload and the files that you send`,
    );
  }
  // With one character per byte, an index into the text is also an index into the bytes.
  const text = Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");
  const start = text.search(SIGNATURE_START);
  if (start < 0 && text.includes("-----BEGIN SSH SIGNATURE-----")) {
    throw new SignatureError(
      `the list of hashes in ${SIGNATURE_FILE} does not end with a newline. Add one, and sign the list again`,
    );
  }
  if (start < 0 && text.startsWith(UTF_16_MARK)) {
    throw new SignatureError(`${SIGNATURE_FILE} was saved as UTF-16. Create it again as plain ASCII text`);
  }
  if (start < 0) {
    throw new SignatureError(
      `${SIGNATURE_FILE} is not signed. Append the output of 'ssh-keygen -Y sign' to it`,
    );
  }
  const signature = text.slice(start);
  if (start === 0 || !SIGNATURE.test(signature)) {
    throw new SignatureError(
      `${SIGNATURE_FILE} must contain the output of sha256sum, then one signature, and nothing else. Create it again`,
    );
  }
  return { manifest: bytes.subarray(0, start), signature: signature.replaceAll("\r", "") };
}

/** Call this only after the signature was verified, because errors quote file names. @throws {SignatureError} */
export function parseManifest(manifest: Uint8Array): Hashes {
  const hashes = new Map<string, string>();
  for (const [index, line] of new TextDecoder().decode(manifest).split(/\r?\n/).entries()) {
    if (line === "") continue;
    const [, digits, path] = MANIFEST_LINE.exec(line) ?? [];
    if (digits === undefined || path === undefined) {
      throw new SignatureError(
        `line ${index + 1} of ${SIGNATURE_FILE} is not from sha256sum. Create the file again`,
      );
    }
    const name = path.slice(path.lastIndexOf("/") + 1);
    const hash = digits.toLowerCase();
    if ((hashes.get(name) ?? hash) !== hash) {
      throw new SignatureError(
        `${SIGNATURE_FILE} has two different lines for ${describe(name)}. Keep one, and sign it again`,
      );
    }
    hashes.set(name, hash);
  }
  return hashes;
}

/**
 * @param received the hashes of the payload and of all files except `serf.sig`.
 * @throws {SignatureError} that names the first difference.
 */
export function requireSameHashes(signed: Hashes, received: Hashes): void {
  for (const name of new Set([PAYLOAD_NAME, ...received.keys(), ...signed.keys()])) {
    if (signed.get(name) !== received.get(name)) {
      throw new SignatureError(differenceText(name, signed, received));
    }
  }
}

/**
 * Explains a payload hash that differs only because of the line ending.
 * @param input the payload, as the handler reads it.
 * @throws {SignatureError} in that case.
 */
export function checkPayloadEnding(signed: Hashes, input: Uint8Array): void {
  const wasHashedWith = (ending: string) =>
    signed.get(PAYLOAD_NAME) ===
      createHash("sha256").update(input.subarray(0, -1)).update(ending).digest("hex");
  const refuse = (mistake: string, command = "echo VERSION | sha256sum - FILE...") => {
    throw new SignatureError(`the payload was hashed ${mistake}. Create ${SIGNATURE_FILE} with: ${command}`);
  };
  if (input.length === 0) {
    if (wasHashedWith("\n")) refuse("with a newline, but it is empty", "sha256sum - FILE... < /dev/null");
  } else if (wasHashedWith("")) refuse("without its final newline");
  else if (wasHashedWith("\r\n")) refuse("with a CRLF line ending");
}

function differenceText(name: string, signed: Hashes, received: Hashes): string {
  if (name === PAYLOAD_NAME) {
    return signed.has(name)
      ? `${SIGNATURE_FILE} was signed for another payload. ${SIGN_AGAIN}, and send the new ${SIGNATURE_FILE}`
      : `${SIGNATURE_FILE} has no line for the payload. Create it with: echo VERSION | sha256sum - FILE...`;
  }
  if (name === SIGNATURE_FILE) return `${SIGNATURE_FILE} lists itself. ${SIGN_AGAIN} without that line`;
  const file = describe(name);
  if (!signed.has(name)) {
    return `${file} is not listed in ${SIGNATURE_FILE}. Leave the file out, or sign it too`;
  }
  return received.has(name)
    ? `${file} differs from the file that was signed. Send the original, or sign the version again`
    : `${file} is listed in ${SIGNATURE_FILE}, but was not sent. Add it with -file`;
}

function describe(name: string): string {
  if (name === PAYLOAD_NAME) return "the payload";
  // If a newline is missing from the manifest, the next line's hash becomes part of this name.
  return printableLine(name.replace(/[0-9a-f]{64,}/gi, "...").slice(0, NAME_LENGTH_MAX));
}
