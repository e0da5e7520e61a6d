/** Parses the name and payload arguments of commands such as `serf event` and `serf query`. */
import { encodeText } from "../base/byte_text.ts";
import { type CommandContext, orFail, UsageFailure } from "./command.ts";
import { flag, type FlagSpec } from "./flags.ts";

/** Lets commands such as `serf event` and `serf query` accept payloads that cannot be passed on a command line. */
export const PAYLOAD_FLAG: FlagSpec = {
  ...flag(
    "payload-file",
    "text",
    "=PATH",
    "Read the payload from a file, or from standard input if PATH is '-'. This lets the payload contain " +
      "arbitrary bytes.",
    "file",
  ),
  isNeverPayload: true,
};

/**
 * Reads the arguments of `serf event` and `serf query`: a name and an optional payload.
 * @param what `event` or `query`, for the error message.
 * @throws {UsageFailure} if the name is missing or there are too many arguments.
 */
export async function nameAndPayload(
  { flags, platform }: CommandContext,
  what: string,
): Promise<{ name: string; payload: Uint8Array }> {
  const [name, payload] = flags.rest;
  const path = flags.text("payload-file");
  if (name === undefined) {
    throw new UsageFailure(`${what === "event" ? "An" : "A"} ${what} name must be specified.`);
  }
  if (flags.rest.length > 2) {
    // The shell expands `-file dist/*` to several arguments.
    const hint = flags.get("file") === undefined ? "" : " -file takes one path, so repeat it for each file.";
    throw new UsageFailure(
      `Too many command line arguments. Only a name and payload must be specified.${hint}`,
    );
  }
  if (path === undefined) return { name, payload: encodeText(payload ?? "") };
  if (payload !== undefined) {
    throw new UsageFailure("Specify either a payload or -payload-file, but not both.");
  }
  return { name, payload: await orFail("Error reading the payload", platform.readPayload(path)) };
}
