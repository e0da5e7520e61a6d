/**
 * Parses the "allowed signers" file described in ssh-keygen(1). The agent uses the entries to look up a signer's name
 * (the principal) and to explain why a signature was rejected. The actual verification is always left to `ssh-keygen`.
 */
import { attempt } from "../../base/attempt.ts";
import { errorText } from "../../base/error_text.ts";
import type { Files } from "../../platform/platform.ts";
import { SignatureError } from "./signature_error.ts";

const PRINCIPALS = /^(?:"([^"]*)"|(\S+))/;
const KEY = /\s(?:ssh|ecdsa|sk|rsa)-\S+\s+(AAAA[A-Za-z0-9+/=]+)/;
const FORMAT_ADVICE = "Write each line as: NAME ssh-ed25519 AAAA...";

export interface SignersFile {
  readonly path: string;
  /** `key` is the decoded public key, with one character per byte. */
  readonly entries: readonly { readonly principals: readonly string[]; readonly key: string }[];
  /** Describes the first malformed line. `ssh-keygen` skips such lines, and still accepts the other keys. */
  readonly warning: string | undefined;
}

/** @throws {SignatureError} if the file is unreadable or has no valid line. */
export function readSignersFile(path: string, files: Pick<Files, "readText">): SignersFile {
  const entries: SignersFile["entries"][number][] = [];
  let warning: string | undefined;
  for (const [index, text] of readText(path, files).split("\n").entries()) {
    const line = text.trim();
    if (line === "" || line.startsWith("#")) continue;
    const [, quoted, bare] = PRINCIPALS.exec(line)!;
    const key = attempt(() => atob(KEY.exec(line)?.[1] ?? ""));
    if (key) entries.push({ principals: (quoted ?? bare!).split(","), key });
    else warning ??= `line ${index + 1} of the signers file ${path} is malformed. ${FORMAT_ADVICE}`;
  }
  if (entries.length > 0) return { path, entries, warning };
  throw new SignatureError(warning ?? `the signers file ${path} lists no key. ${FORMAT_ADVICE}`);
}

/** Describes what is wrong with the file, so that users can fix it before a rollout fails. */
export function findSignersProblem(path: string, files: Pick<Files, "readText">): string | undefined {
  try {
    return readSignersFile(path, files).warning;
  } catch (error) {
    return errorText(error);
  }
}

/** The principals whose key appears in an armored signature, as the signer or as a certificate's authority. */
export function principalsFor(signature: string, { entries }: SignersFile): string[] {
  const decoded = attempt(() => atob(signature.replace(/^-----.*/gm, ""))) ?? "";
  return entries.filter(({ key }) => decoded.includes(key)).flatMap(({ principals }) => principals);
}

function readText(path: string, files: Pick<Files, "readText">): string {
  try {
    return files.readText(path);
  } catch (error) {
    throw new SignatureError(
      `the signers file is unreadable: ${
        errorText(error)
      }. Make sure that it exists and that the agent's user can read it`,
    );
  }
}
