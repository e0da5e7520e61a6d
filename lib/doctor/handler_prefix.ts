/** Kept apart from finding.ts, so that the dashboard can import it without bundling the schemas. */

/** Starts a finding about the handler for an event. Released versions recognize this text in the history. */
export const HANDLER_PREFIX = "The handler of ";
