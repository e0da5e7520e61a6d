/** Errors that users can fix by changing their configuration or system setup. */

import { AssertionError } from "../base/assert.ts";
import { errorText } from "../base/error_text.ts";

/** Prefixes of startup warnings. `serf validate` replaces them with its own. */
export const WARNING_PREFIX = "Warning: ";
export const DEPRECATION_PREFIX = "Deprecation warning: ";
/** The prefix of errors that already name their file, so `serf validate` does not add a location. */
export const FILE_ERROR_PREFIX = "Error ";
/** Prefixes of errors that quote a handler's command. The command may contain a secret, so the history omits the rest. */
export const INVALID_SCRIPT = "Invalid event script";
export const INVALID_HANDLER = "Invalid event handler";

/**
 * An invalid configuration, or a failed start. The message is the complete line for the user, without the leading
 * `==> `.
 */
export class ConfigError extends Error {
  override readonly name = "ConfigError";
}

/** A configuration file that cannot be read or decoded. Flags cannot correct this. */
export class ConfigFileError extends ConfigError {}

/** The filter of an event handler names an event that does not exist. */
export class UnknownEventError extends ConfigError {}

/** A server of the agent cannot start. */
export class ServerError extends ConfigError {
  /** @param flag the flag with the server's address. */
  constructor(readonly flag: string, message: string, init?: ErrorOptions) {
    super(message, init);
  }
}

/** Returns the result of `action`. @throws {ConfigError} if it fails: `PREFIX: CAUSE`, see {@linkcode toConfigError}. */
export function orExplain<T>(prefix: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    throw toConfigError(prefix, error);
  }
}

/** Like {@linkcode orExplain}, but for an async action. */
export async function orExplainAsync<T>(prefix: string, action: () => Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    throw toConfigError(prefix, error);
  }
}

/**
 * Converts an error to one with a message for the user.
 * @param prefix the text before the original message; "" for none.
 * @throws {Error} `error` itself if the error is a bug of this program.
 */
export function toConfigError(prefix: string, error: unknown): ConfigError {
  if (error instanceof AssertionError || error instanceof TypeError) throw error;
  return new ConfigError(prefix === "" ? errorText(error) : `${prefix}: ${errorText(error)}`, {
    cause: error,
  });
}
