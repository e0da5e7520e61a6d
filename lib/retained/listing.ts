/** The schema of the retained values that clients see. */
import { described, listOf, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";

const RETAINED_VALUE = objectOf({
  name: TEXT,
  payload: described(TEXT, "In base64."),
  from: described(TEXT, "The member that sent it."),
  atMs: described(NUMBER, "When it was sent, by the sender's clock, in milliseconds since the Unix epoch."),
});
export const RETAINED = objectOf({ values: listOf(RETAINED_VALUE) });
export type RetainedValue = Of<typeof RETAINED_VALUE>;
