/** Rejects deployment arguments that look like mistakes, such as an empty shell variable or a mistyped flag. */
import { DASH } from "../../base/dashes.ts";
import { decodeText } from "../../wire/text.ts";
import { CommandFailure } from "../command.ts";
import type { ParsedFlags } from "../flags.ts";
import { printable } from "../output.ts";
import { EMPTY_ALTERNATIVE } from "../value_checks.ts";

/** Also matches typographic dashes pasted from a web page. Does not match negative numbers. */
const LIKE_A_FLAG = new RegExp(String.raw`^${DASH}{1,3}[a-z]\S*$`, "i");

export function checkPayload(flags: ParsedFlags, payload: Uint8Array, retains: boolean): void {
  const word = flags.hasDoubleDash ? undefined : flags.rest.find((arg) => LIKE_A_FLAG.test(arg));
  if (word !== undefined) {
    throw new CommandFailure(
      printable`'${word}' looks like a flag, but was not recognized as one. If it is the payload, put -- before it`,
    );
  }
  if (flags.rest[0] === "") {
    throw new CommandFailure("The name is empty. Check for an unset shell variable");
  }
  const isGiven = flags.rest.length > 1 || flags.text("payload-file") !== undefined;
  if (retains && isGiven && decodeText(payload, 0, payload.length).trim() === "") {
    throw new CommandFailure(
      "The payload is empty and would replace the retained one. Check its source, or omit it to retain the event without a payload",
    );
  }
}

export function checkFilters(filters: ReadonlyMap<string, string>): void {
  for (const [tag, expression] of filters) {
    if (!EMPTY_ALTERNATIVE.test(expression)) continue;
    throw new CommandFailure(
      printable`-tag ${tag}=${expression} would select every member, because a value is empty. Check for an unset shell variable, or remove the filter`,
    );
  }
}
