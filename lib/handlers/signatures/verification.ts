/**
 * Verifies that a deployment was signed with an allowed key. The signature must cover the event name and the payload,
 * and the signed files must exactly match those in the handler's directory.
 */
import { createHash } from "node:crypto";
import { SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import type { Platform } from "../../platform/platform.ts";
import { SignatureError } from "./signature_error.ts";
import {
  checkPayloadEnding,
  parseManifest,
  PAYLOAD_NAME,
  requireSameHashes,
  SIGNATURE_BYTES_MAX,
  splitSignatureFile,
} from "./signature_file.ts";
import { readSignersFile } from "./signers_file.ts";
import { findSigner } from "./ssh_keygen.ts";

/** Hashing one chunk takes about a millisecond on a slow CPU. The agent handles probes between chunks. */
const CHUNK_BYTES = 256 * 1024;
const FILE_MODE = 0o600;

export type VerificationPlatform = Pick<Platform, "clock" | "runScript" | "files" | "openInput">;

export interface Version {
  readonly name: string;
  /** The payload, as the handler reads it from standard input. */
  readonly input: Uint8Array;
  readonly directory: string;
}

/**
 * Also deletes `serf.sig` from the directory, so each directory can be verified only once.
 * @returns the principal that signed the version.
 * @throws {SignatureError} if the version is refused. Other errors mean that the check could not be completed.
 */
export async function verifyVersion(
  { name, input, directory }: Version,
  signersPath: string,
  platform: VerificationPlatform,
  signal: AbortSignal,
): Promise<string> {
  const { files } = platform;
  const signers = readSignersFile(files.absolutePath(signersPath), files);
  const signaturePath = `${directory}/${SIGNATURE_FILE}`;
  const listNames = () => files.listDirectory(directory).map((entry) => entry.name);
  if (!listNames().includes(SIGNATURE_FILE)) {
    throw new SignatureError(`it is not signed. Sign it, and roll it out with -file=${SIGNATURE_FILE}`);
  }
  const parts = splitSignatureFile(await readStart(signaturePath, SIGNATURE_BYTES_MAX + 1, platform));
  await files.writeText(signaturePath, parts.signature, FILE_MODE);
  const signer = await findSigner({
    ...parts,
    platform,
    signaturePath,
    namespace: `${name}@serf`,
    signers,
    signal,
  });
  await files.remove(signaturePath);
  const signed = parseManifest(parts.manifest);
  checkPayloadEnding(signed, input);
  const received = new Map([[PAYLOAD_NAME, createHash("sha256").update(input).digest("hex")]]);
  for (const file of listNames()) {
    received.set(file, await hashFile(`${directory}/${file}`, platform, signal));
  }
  requireSameHashes(signed, received);
  return signer;
}

async function readStart(
  path: string,
  bytesMax: number,
  platform: VerificationPlatform,
): Promise<Uint8Array> {
  const file = await platform.openInput(path);
  const buffer = new Uint8Array(bytesMax);
  return buffer.subarray(0, await file.read(buffer).finally(() => file.close()));
}

async function hashFile(path: string, platform: VerificationPlatform, signal: AbortSignal): Promise<string> {
  const file = await platform.openInput(path);
  const buffer = new Uint8Array(CHUNK_BYTES);
  const hash = createHash("sha256");
  try {
    for (let length = await file.read(buffer); length > 0; length = await file.read(buffer)) {
      signal.throwIfAborted();
      hash.update(buffer.subarray(0, length));
    }
  } finally {
    file.close();
  }
  return hash.digest("hex");
}
