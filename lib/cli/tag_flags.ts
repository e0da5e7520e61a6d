/** Parses `key=value` tags from command-line flags. */
import { CommandFailure } from "./command.ts";

/**
 * Parses tags such as `role=web`. The value can be empty. If a key occurs more than once, its last value counts.
 * @throws {CommandFailure} `Error: Invalid tag: 'x'` for a text without a key or without `=`.
 */
export function parseTags(texts: readonly string[]): Map<string, string> {
  return new Map(texts.map((text) => {
    const equals = text.indexOf("=");
    if (equals < 1) throw new CommandFailure(`Error: Invalid tag: '${text}'`);
    return [text.slice(0, equals), text.slice(equals + 1)];
  }));
}
