/**
 * Hides the output of handlers and health checks from guests (clients without a token), because it may contain secrets.
 * Fields that hold such output are marked in the response schemas, so that the servers know what to redact.
 */
import { listOf, type Schema, TEXT } from "./schema.ts";

/** What a guest sees instead of the output. */
export const HIDDEN = "(hidden without a token)";

/** A symbol key, so that it is left out of the OpenAPI document. */
const VIEW = Symbol("guest view");
type Viewed<T> = Schema<T> & { readonly [VIEW]?: (value: T) => T };

/** @param view returns what a guest sees of a value. The views of nested values are applied first. */
export function withGuestView<T>(schema: Schema<T>, view: (value: T) => T): Schema<T> {
  const viewed: Viewed<T> = { ...schema, [VIEW]: view };
  return viewed;
}

/** A text that a handler or a check has printed. */
export const OUTPUT: Schema<string> = withGuestView(TEXT, (text) => text === "" ? "" : HIDDEN);

export const OUTPUT_LINES: Schema<readonly string[]> = withGuestView(
  listOf(TEXT),
  (lines) => lines.length === 0 ? [] : [HIDDEN],
);

/** Why a handler or a check has failed, such as `exit status 3: no such version`. Output comes only after a colon. */
export const FAILURE: Schema<string> = withGuestView(TEXT, (text) => text.replace(/: .*/s, ` ${HIDDEN}`));

/** Returns a copy of `value` without output, and without the fields that the schema lacks. */
export function guestView<T>(schema: Schema<T>, value: T): T {
  const shown = viewParts(schema, value) as T;
  return (schema as Viewed<T>)[VIEW]?.(shown) ?? shown;
}

function viewParts({ items, properties, additionalProperties }: Schema, value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => guestView(items!, item));
  // Only the OpenAPI document has a schema that describes no fields.
  if (additionalProperties === undefined) return value;
  const fields = Object.entries(value).flatMap(([key, field]) => {
    const schema = properties === undefined ? additionalProperties : properties[key];
    return schema && field !== undefined ? [[key, guestView(schema, field)]] : [];
  });
  return Object.fromEntries(fields);
}
