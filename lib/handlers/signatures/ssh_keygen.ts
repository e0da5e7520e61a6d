/** Verifies an SSH signature by running `ssh-keygen -Y`, and explains why a signature was rejected. */
import { SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { Platform } from "../../platform/platform.ts";
import { readableOutput } from "../../support/last_line.ts";
import { OutputTail } from "../../support/output_tail.ts";
import { SignatureError } from "./signature_error.ts";
import type { SignatureFile } from "./signature_file.ts";
import { entriesFor, type SignersFile } from "./signers_file.ts";

/** `ssh-keygen` normally takes milliseconds. This limit keeps a hung process from blocking the handler's queue. */
const TIMEOUT_MS = 60_000;
const OUTPUT_BYTES_MAX = 4_096;
const COMMAND_NOT_FOUND = "exit status 127";
const CARRIAGE_RETURN = 0x0d;

// All values are passed as environment variables, so the shell never interprets them.
const CHECK = 'check-novalidate -s "$SIGNATURE" -n "$NAMESPACE"';
const FIND = 'find-principals -s "$SIGNATURE" -f "$SIGNERS" 2>/dev/null';
const VERIFY = 'verify -s "$SIGNATURE" -n "$NAMESPACE" -f "$SIGNERS" -I "$PRINCIPAL"';

export interface SignatureCheck extends SignatureFile {
  readonly platform: Pick<Platform, "clock" | "runScript">;
  /** A file that contains only the signature. */
  readonly signaturePath: string;
  readonly namespace: string;
  readonly signers: SignersFile;
  readonly signal: AbortSignal;
}

interface Result {
  /** Undefined on success. */
  readonly failure: string | undefined;
  readonly output: string;
}

/** @returns the principal that signed the manifest. @throws {SignatureError} if no allowed key did. */
export async function findSigner(check: SignatureCheck): Promise<string> {
  const { namespace, signature, signers } = check;
  const intact = await sshKeygen(CHECK, check);
  if (intact.failure !== undefined) {
    throw new SignatureError(await explainConversion(check) ?? explainRejection(intact, namespace));
  }
  const entries = entriesFor(signature, signers);
  const listed = entries.flatMap(({ principals }) => principals);
  if (listed.length === 0) {
    const cause = `it was signed with a key that is not in ${signers.path}`;
    throw new SignatureError(
      signers.warning === undefined
        ? `${cause}. Sign it with a listed key`
        : `${cause}, and ${signers.warning}`,
    );
  }
  // Only `find-principals` can list a certificate's names. However, it stops at the first line with the key, so also
  // try the listed principals.
  const found = await sshKeygen(FIND, check);
  const named = found.failure === undefined ? found.output.split("\n").filter((line) => line !== "") : [];
  let detail = "";
  for (const principal of new Set([...named, ...listed])) {
    const { failure, output } = await sshKeygen(VERIFY, check, principal);
    if (failure === undefined) return principal;
    // For example: "PATH:3: key has expired".
    const line = output.split("\n").findLast((each) => each.startsWith(`${signers.path}:`));
    if (line !== undefined) detail = ` (line ${line.slice(signers.path.length + 1)})`;
  }
  const mistake = entries.find((entry) => entry.mistake !== undefined)?.mistake;
  throw new SignatureError(
    mistake ??
      `${signers.path} does not allow this key to sign for ${namespace}${detail}. Use another key, or correct that file`,
  );
}

/** Blames CRLF line endings only if the signature is valid with LF endings. The file is rejected either way. */
async function explainConversion(check: SignatureCheck): Promise<string | undefined> {
  const manifest = check.manifest.filter((byte) => byte !== CARRIAGE_RETURN);
  if (manifest.length === check.manifest.length) return undefined;
  if ((await sshKeygen(CHECK, { ...check, manifest })).failure !== undefined) return undefined;
  return `${SIGNATURE_FILE} was converted to CRLF line endings after it was signed. Convert it back to LF`;
}

function explainRejection({ failure, output }: Result, namespace: string): string {
  if (failure === COMMAND_NOT_FOUND || /(?:unknown|illegal|invalid) option/.test(output)) {
    return `this host needs ssh-keygen to verify ${SIGNATURE_FILE}. Install the OpenSSH client, version 8.2 or later`;
  }
  if (output.includes("namespace does not match")) {
    return `${SIGNATURE_FILE} was signed for another name. Sign it with the namespace ${namespace}`;
  }
  if (output.includes("Could not verify signature")) {
    return `${SIGNATURE_FILE} was changed after it was signed. Create it again, and sign it with the namespace ${namespace}`;
  }
  const detail = output.trim().split("\n").at(-1) || failure;
  return `ssh-keygen could not check ${SIGNATURE_FILE}: ${detail}. Make sure that the agent's user can run ssh-keygen`;
}

async function sshKeygen(args: string, check: SignatureCheck, principal = ""): Promise<Result> {
  const { platform, manifest, signaturePath, namespace, signers, signal } = check;
  const timeout = new AbortController();
  const timer = new Timer(() => timeout.abort(new Error("ssh-keygen timed out")));
  const abort = AbortSignal.any([signal, timeout.signal]);
  const output = new OutputTail(OUTPUT_BYTES_MAX);
  platform.clock.arm(timer, TIMEOUT_MS);
  const { failure } = await platform.runScript(`exec ssh-keygen -Y ${args}`, {
    env: {
      SIGNATURE: signaturePath,
      NAMESPACE: namespace,
      SIGNERS: signers.path,
      PRINCIPAL: principal,
      // bash warns about a locale that isn't installed, and that line would be read as a principal.
      LC_ALL: "C",
    },
    input: manifest,
    onOutput: (chunk) => output.write(chunk),
    abort,
  }).finally(() => platform.clock.disarm(timer));
  abort.throwIfAborted();
  return { failure, output: readableOutput(output.bytes(), []) };
}
