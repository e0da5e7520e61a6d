/** Detects encryption keys in text and redacts them, so that they do not appear in messages. */
import { HIDDEN } from "../access/misplaced_secret.ts";

/** Matches a whole or partial base64 encryption key. Nearly every key contains a capital letter, and few paths do. */
const KEY = /(?=[a-z0-9+/]*[A-Z])[A-Za-z0-9+/]{22,}=*/g;

/** True if the text contains something that looks like an encryption key. */
export function hasKey(text: string): boolean {
  return text.search(KEY) >= 0;
}

/** Redacts anything that looks like an encryption key, because users sometimes pass a key in the wrong place. */
export function hideKeys(text: string): string {
  return text.replace(KEY, HIDDEN);
}
