/**
 * Standard Base64. It avoids `Buffer`, which the dashboard lacks and which slows down the start of a command. See
 * go_base64.ts for keys and other text that people type.
 */

/** Each byte becomes an argument of one function call, and their number is limited. */
const CHUNK_BYTES = 32_768;

export function encodeBase64(bytes: Uint8Array): string {
  let binary = "";
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
    binary += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + CHUNK_BYTES));
  }
  return btoa(binary);
}

/** @throws {DOMException} if the text is not Base64. */
export function decodeBase64(text: string): Uint8Array {
  const binary = atob(text);
  const bytes = new Uint8Array(binary.length);
  for (let at = 0; at < bytes.length; at++) bytes[at] = binary.charCodeAt(at);
  return bytes;
}
