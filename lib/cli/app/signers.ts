/** Parses the `-signers` flag of `serf app add`, and checks that the agent will be able to verify signatures. */
import { NO_BYTES } from "../../base/bytes.ts";
import { SERVICE_USER } from "../../daemon/validate/service_access.ts";
import { findSignersProblem } from "../../handlers/signatures/signers_file.ts";
import type { Files, Platform } from "../../platform/platform.ts";
import { CommandFailure } from "../command.ts";

/** @returns an absolute path, "" for `none`, or undefined if the flag was not given. */
export function parseSignersFlag(value: string | undefined, files: Files): string | undefined {
  if (value === undefined) return undefined;
  // An unset shell variable must not turn signatures off.
  if (value.trim() === "") {
    throw new CommandFailure(
      "-signers is empty. Give it a path, or write -signers=none to stop requiring signatures",
    );
  }
  return value === "none" ? "" : files.absolutePath(value);
}

/** Returns the reason why the agent would be unable to verify signatures, or undefined if nothing seems wrong. */
export async function findSetupProblem(path: string, platform: Platform): Promise<string | undefined> {
  const problem = findSignersProblem(path, platform.files);
  if (problem !== undefined) return problem;
  if (platform.files.isAllowed(SERVICE_USER, "read", path) === false) {
    return `the agent's user ${SERVICE_USER} cannot read ${path}. Put the file in /etc/serf, with mode 644`;
  }
  const { failure } = await platform.runScript("command -v ssh-keygen", {
    env: {},
    input: NO_BYTES,
    onOutput() {},
  });
  return failure && "this host needs ssh-keygen to verify signatures. Install the OpenSSH client";
}
