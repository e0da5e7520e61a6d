/** Reads a command's input, such as a secret or payload, from standard input or a user-specified file. */
import { decodeFileText } from "../../base/file_text.ts";
import { systemErrorText } from "../go_errors.ts";
import { fromStartDirectory } from "../files/working_directory.ts";
import { readHidden } from "./hidden_input.ts";

/** More than any event or query can contain. The agent checks its own limits. */
const PAYLOAD_BYTES_MAX = 64 * 1024;
const LINE_BYTES_MAX = 4096;
const SEARCH_MIB_MAX = 1;

/** See `Platform.readSecretLine` in platform.ts. */
export function readSecretLine(what: string, isWhole: (text: string) => boolean): Promise<string> {
  if (!Deno.stdin.isTerminal()) return readInputUntil(isWhole);
  const prompt = `Paste the ${what} and press Enter (input is hidden): `;
  return readHidden(
    prompt,
    LINE_BYTES_MAX,
    Deno.stdin,
    (text) => Deno.stderr.writeSync(new TextEncoder().encode(text)),
  );
}

/**
 * Reads standard input until `isWhole` accepts the text so far, or until EOF. A pipe from SSH can stay open for a long
 * time.
 * @throws {Error} when the input is too long.
 */
export async function readInputUntil(
  isWhole: (text: string) => boolean,
  input: Pick<typeof Deno.stdin, "read"> = Deno.stdin,
): Promise<string> {
  const bytes = new Uint8Array(SEARCH_MIB_MAX << 20);
  for (let length = 0; length < bytes.length;) {
    const count = await input.read(bytes.subarray(length));
    length += count ?? 0;
    const text = decodeFileText(bytes.subarray(0, length));
    if (count === null || isWhole(text)) return text;
  }
  throw new Error(`not found in the first ${SEARCH_MIB_MAX} MiB`);
}

/**
 * Reads a payload from a file, or from standard input if `path` is `-`. It can contain any bytes.
 * @throws {Error} `open P: no such file or directory`, `P has more than 65536 bytes`.
 */
export async function readPayload(path: string): Promise<Uint8Array> {
  const payload = new Uint8Array(PAYLOAD_BYTES_MAX + 1);
  let length = 0;
  try {
    const input = path === "-" ? Deno.stdin : await Deno.open(fromStartDirectory(path));
    for (let count: number | null = 0; count !== null && length < payload.length; length += count ?? 0) {
      count = await input.read(payload.subarray(length));
    }
    if (path !== "-") input.close();
  } catch (error) {
    throw new Error(`open ${path}: ${systemErrorText(error)}`, { cause: error });
  }
  if (length > PAYLOAD_BYTES_MAX) throw new Error(`${path} has more than ${PAYLOAD_BYTES_MAX} bytes`);
  return payload.subarray(0, length);
}
