/** Detects encryption keys in text and redacts them, so that they do not appear in messages. */

/** Matches an encryption key in base64, also an incomplete one. Nearly every key has a capital letter, and few paths do. */
const KEY = /(?=[a-z0-9+/]*[A-Z])[A-Za-z0-9+/]{22,}=*/g;

/** What messages show in place of a secret. */
export const HIDDEN = "<hidden>";

/** True if the text contains what can be an encryption key. */
export function hasKey(text: string): boolean {
  return text.search(KEY) >= 0;
}

/** Replaces each text that can be an encryption key. People run commands with a key in the wrong place. */
export function hideKeys(text: string): string {
  return text.replace(KEY, HIDDEN);
}
