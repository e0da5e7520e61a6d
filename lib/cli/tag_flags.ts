/** Parses `key=value` tags from command-line flags. */
import { CommandFailure } from "./command.ts";

/**
 * Parses tags such as `role=web`. The value can be empty. If a key is repeated, the last value wins.
 * @throws {CommandFailure} `Error: Invalid tag: 'x'` if the key or the `=` is missing.
 */
export function parseTags(texts: readonly string[]): Map<string, string> {
  return new Map(texts.map((text) => {
    const equals = text.indexOf("=");
    if (equals < 1) throw new CommandFailure(`Error: Invalid tag: '${text}'`);
    return [text.slice(0, equals), text.slice(equals + 1)];
  }));
}
