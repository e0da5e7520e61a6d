/** The dashes that text editors and web pages write in place of a hyphen, as part of a character class. */
export const OTHER_DASHES = String.raw`\u2010-\u2015\u2212`;

/** A pattern for a hyphen or one of those dashes. The commands accept each of them at the start of a flag. */
export const DASH = `[-${OTHER_DASHES}]`;
