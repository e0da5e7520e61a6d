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
const QUOTED = /"(?:\\"|[^"])*"/g;
/** What `ssh-keygen` takes for the principals: everything up to ASCII whitespace or a closing quote. */
const FIRST_FIELD = /^[ \t]*[^ \t"]*(?:"[^"]*")?/;
/** A space that is not ASCII, such as the no-break space in text that was copied from a web page. */
const SPECIAL_SPACE = /(?! )\p{Zs}/u;
/** In UTF-16, which Windows PowerShell writes, every ASCII character has a zero byte next to it. */
const UTF16_TEXT = /(?:[ -~\r\n]\0){2}/;
const FORMAT_ADVICE = "Write each line as: NAME ssh-ed25519 AAAA...";
const NAME_SPACE_TEXT =
  "has a no-break space or another special space in its name, so an option after that space " +
  "has no effect. Replace it with an ordinary space";
/** An option whose quoted value has been emptied. */
const OPTION = /^(?:cert-authority|(?:namespaces|valid-after|valid-before)="")$/i;

interface Entry {
  readonly principals: readonly string[];
  /** The decoded public key, with one character per byte. */
  readonly key: string;
  /** Why `ssh-keygen` is expected to skip this line. */
  readonly mistake: string | undefined;
}

export interface SignersFile {
  readonly path: string;
  readonly entries: readonly Entry[];
  /** Describes the first malformed line. `ssh-keygen` skips such lines, and still accepts the other keys. */
  readonly warning: string | undefined;
  /** Describes the first line with a special space in an unquoted name. `ssh-keygen` accepts such lines. */
  readonly nameWarning: string | undefined;
}

/** @throws {SignatureError} if the file is unreadable or has no valid line. */
export function readSignersFile(path: string, files: Pick<Files, "readText">): SignersFile {
  const entries: Entry[] = [];
  let warning: string | undefined;
  let nameWarning: string | undefined;
  const contents = readText(path, files);
  const hasUtf16 = UTF16_TEXT.test(contents);
  for (const [index, text] of contents.split("\n").entries()) {
    const line = text.trim();
    if (line === "" || line.startsWith("#")) continue;
    const place = `line ${index + 1} of the signers file ${path}`;
    const [names, quoted, bare] = PRINCIPALS.exec(line)!;
    // `ssh-keygen` reads a line only up to its first zero byte.
    const found = KEY.exec(line.split("\0", 1)[0]!);
    const key = found && attempt(() => atob(found[1]!));
    const problem = key
      ? findOptionsProblem(names, line.slice(names.length, found.index).trim()) ?? findSpecialSpace(text)
      : describeMalformed(line, hasUtf16);
    const mistake = problem && `${place} ${problem}`;
    if (key) entries.push({ principals: (quoted ?? bare!).split(","), key, mistake });
    warning ??= mistake;
    if (hasSpecialSpaceInName(text)) nameWarning ??= `${place} ${NAME_SPACE_TEXT}`;
  }
  if (entries.length > 0) return { path, entries, warning, nameWarning };
  throw new SignatureError(warning ?? `the signers file ${path} lists no keys. ${FORMAT_ADVICE}`);
}

function describeMalformed(line: string, fileHasUtf16: boolean): string {
  // A byte order mark decodes as two replacement characters.
  const isUtf16 = fileHasUtf16 && (line.includes("\0") || line.startsWith("\ufffd\ufffd"));
  return isUtf16 ? "is encoded as UTF-16. Save the file as UTF-8" : `is malformed. ${FORMAT_ADVICE}`;
}

/**
 * `ssh-keygen` separates fields only at ASCII whitespace. It therefore accepts a special space only within the first
 * field, a quoted value or the key's comment.
 * @param line an untrimmed line that has a key.
 */
function findSpecialSpace(line: string): string | undefined {
  const key = KEY.exec(line)!;
  const first = FIRST_FIELD.exec(line)![0];
  const start = first.trim() === "" ? 0 : Math.min(first.length, key.index);
  const fields = line.slice(start, key.index + key[0].length + 1).replace(QUOTED, "");
  if (!SPECIAL_SPACE.test(fields)) return undefined;
  return "has a no-break space or another special space. Replace it with an ordinary space";
}

function hasSpecialSpaceInName(line: string): boolean {
  return SPECIAL_SPACE.test(FIRST_FIELD.exec(line)![0].replace(QUOTED, ""));
}

/** @param text everything between the names and the key. `ssh-keygen` parses all of it as options. */
function findOptionsProblem(names: string, text: string): string | undefined {
  const options = text.replace(QUOTED, '""').split(",").filter((option) => option !== "");
  const wrong = options.find((option) => !OPTION.test(option));
  if (wrong === undefined) return undefined;
  if (names.endsWith(",")) return "has a space after a comma. Write several names as: anna,bob";
  const unquoted = /^(namespaces|valid-after|valid-before)=(?!"")/i.exec(wrong)?.[1];
  if (unquoted !== undefined) return `needs double quotes around a value. Write: ${unquoted}="VALUE"`;
  if (!/^(?:cert|\S*=)/i.test(text)) {
    return "has a space in the name. Write it as one word, such as anna.smith";
  }
  if (/\s/.test(wrong)) return "has a space between its options. Separate them with only a comma";
  return "has an unknown option. Use namespaces, valid-after, valid-before or cert-authority";
}

/** Describes what is wrong with the file, so that users can fix it before a rollout fails. */
export function findSignersProblem(path: string, files: Pick<Files, "readText">): string | undefined {
  try {
    return readSignersFile(path, files).warning;
  } catch (error) {
    return errorText(error);
  }
}

/** Like {@linkcode findSignersProblem}, but if no line is skipped, also reports one that may allow more than it seems to. */
export function findSignersWarning(path: string, files: Pick<Files, "readText">): string | undefined {
  return findSignersProblem(path, files) ?? attempt(() => readSignersFile(path, files).nameWarning);
}

/** The entries whose key appears in an armored signature, as the signer or as a certificate's authority. */
export function entriesFor(signature: string, { entries }: SignersFile): Entry[] {
  const decoded = attempt(() => atob(signature.replace(/^-----.*/gm, ""))) ?? "";
  return entries.filter(({ key }) => decoded.includes(key));
}

function readText(path: string, files: Pick<Files, "readText">): string {
  try {
    return files.readText(path, "utf-8");
  } catch (error) {
    throw new SignatureError(
      `the signers file is unreadable: ${
        errorText(error)
      }. Make sure that it exists and that the agent's user can read it`,
    );
  }
}
