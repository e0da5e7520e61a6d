/**
 * Finds the application archive and `.env` among a rollout's files. This code runs in the handler, as the agent's user.
 */
import { createHash } from "node:crypto";
import { encodeBase64 } from "../base/base64.ts";
import { described, FLAG, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";
import { ENV_FILE, SIGNATURE_FILE } from "../app_contract/file_names.ts";
import { AppError } from "./app.ts";
import { checkTextSize } from "./saved_text.ts";

/** The request for the `prepare` and `switch` steps. */
export const DEPLOYMENT = objectOf({
  label: described(TEXT, "The payload, for messages."),
  trigger: described(TEXT, "The value of SERF_TRIGGER."),
  digest: described(TEXT, "A hash of the archive and .env."),
  archiveBytes: NUMBER,
  hasEnv: FLAG,
  env: described(TEXT, "The content of .env, in base64."),
});
export type Deployment = Of<typeof DEPLOYMENT>;

export interface SentFiles extends Omit<Deployment, "label" | "trigger"> {
  readonly archivePath: string;
}

const ARCHIVE_NAME = /\.(?:tar(?:\.\w+)?|tgz)$/;

/** @param directory the value of SERF_FILES. @throws {AppError} */
export async function readSentFiles(directory: string): Promise<SentFiles> {
  const names = Array.from(Deno.readDirSync(directory), ({ name }) => name).sort();
  const archivePath = `${directory}/${archiveAmong(names)}`;
  const hasEnv = names.includes(ENV_FILE);
  if (hasEnv) checkTextSize(ENV_FILE, Deno.statSync(`${directory}/${ENV_FILE}`).size);
  const env = hasEnv ? encodeBase64(Deno.readFileSync(`${directory}/${ENV_FILE}`)) : "";
  const hash = createHash("sha256").update(`${hasEnv} ${env}\n`);
  for await (const chunk of chunksOf(archivePath)) hash.update(chunk);
  return {
    archivePath,
    archiveBytes: Deno.statSync(archivePath).size,
    hasEnv,
    env,
    digest: hash.digest("hex"),
  };
}

export async function* chunksOf(path: string): AsyncGenerator<Uint8Array> {
  yield* (await Deno.open(path)).readable;
}

function archiveAmong(names: readonly string[]): string {
  // The agent deletes this file after verifying it. If it is still here, the user probably forgot to enable signatures
  // on this host.
  if (names.includes(SIGNATURE_FILE)) {
    throw new AppError(
      `This version has ${SIGNATURE_FILE}, but this host does not verify signatures. Rerun 'serf app add' here with -signers=PATH`,
    );
  }
  const archives = names.filter((name) => ARCHIVE_NAME.test(name));
  const other = names.find((name) => name !== ENV_FILE && !archives.includes(name));
  if (other?.endsWith(".zip")) {
    throw new AppError(`${other} is not a tar archive. Create one with: tar -czf app.tar.gz -C DIRECTORY .`);
  }
  if (other !== undefined) {
    const advice = /env/i.test(other)
      ? "To rename a file, use -file=.env=PATH"
      : "Its secrets belong in .env. If this is the archive, use -file=app.tar.gz=PATH";
    throw new AppError(
      `Unexpected file ${other}: an application accepts only a tar archive and .env. ${advice}`,
    );
  }
  if (archives.length === 0) {
    throw new AppError(
      "This version has no archive. Add -file=app.tar.gz, or -keep-files to keep the current one",
    );
  }
  if (archives.length > 1) {
    throw new AppError(
      `This version has several archives: ${
        archives.join(", ")
      }. Send only one. With -keep-files, give it the name of the current archive: -file=NAME=PATH`,
    );
  }
  return archives[0]!;
}
