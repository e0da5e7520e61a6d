/** Validates each handler's `signers` setting, which names a file of public keys that may sign deployments. */
import type { EventHandler } from "../../handlers/event_handler.ts";
import { findSignersWarning } from "../../handlers/signatures/signers_file.ts";
import type { Platform } from "../../platform/platform.ts";
import { ConfigError, WARNING_PREFIX } from "../../support/config_error.ts";

/**
 * Warns about invalid `signers` files. The agent still starts, but the affected handlers may reject every deployment
 * until the file is fixed.
 * @throws {ConfigError} if a handler sets `signers` on Windows.
 */
export function checkSigners(
  handlers: readonly EventHandler[],
  platform: Pick<Platform, "files" | "runtime">,
  notice: (text: string) => void,
): void {
  const paths = new Set(handlers.flatMap(({ signers }) => signers ?? []));
  if (paths.size === 0) return;
  if (platform.runtime.os === "windows") {
    throw new ConfigError(
      "'signers' is not supported on Windows. Verify the files in the handler's command instead",
    );
  }
  for (const path of paths) {
    const problem = findSignersWarning(path, platform.files);
    if (problem !== undefined) notice(`${WARNING_PREFIX}${problem}`);
  }
  const unsigned = handlers.filter(({ files, signers }) => files && signers === undefined);
  for (const name of new Set(unsigned.flatMap(({ filters }) => filters.map((filter) => filter.name)))) {
    notice(
      `${WARNING_PREFIX}a handler for 'user:${name}' accepts unsigned files from any member. Add 'signers' to it too`,
    );
  }
}
