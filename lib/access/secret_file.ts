/** Reads a file that contains a single secret, such as a key or a token. */
import type { Files } from "../platform/platform.ts";

/**
 * Reads a secret and trims whitespace, because most programs add a trailing newline.
 * @throws {Error} `open P: no such file or directory`, `P is empty`. The message never contains the secret.
 */
export function readSecretFile(path: string, files: Pick<Files, "readText">): string {
  const secret = files.readText(path).trim();
  if (secret === "") throw new Error(`${path} is empty`);
  return secret;
}
