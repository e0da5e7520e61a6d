/** Suggests a known word for a misspelt one, such as `retry_join` for `rety_join`. */

/** The maximum number of wrong letters, as a fraction of the word's length. */
const FAULTS_PER_LETTER = 1 / 3;

/** Returns the candidate that is most similar to `word`; undefined if none is similar. */
export function nearestWord(word: string, candidates: readonly string[]): string | undefined {
  let nearest: string | undefined;
  let least = word.length * FAULTS_PER_LETTER;
  for (const candidate of candidates) {
    if (Math.abs(word.length - candidate.length) > least) continue;
    const distance = editDistance(word.toLowerCase(), candidate);
    if (distance > least || (distance === least && nearest !== undefined)) continue;
    nearest = candidate;
    least = distance;
  }
  return nearest;
}

/**
 * The number of edits needed to turn `a` into `b`. An edit inserts, removes or replaces a letter, or swaps two adjacent
 * letters (optimal string alignment distance).
 */
function editDistance(a: string, b: string): number {
  let before: readonly number[] = [];
  let row = Array.from({ length: b.length + 1 }, (_, column) => column);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const replaced = row[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1);
      const isSwapped = a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      const swapped = isSwapped ? before[j - 2]! + 1 : Infinity;
      next.push(Math.min(replaced, swapped, row[j]! + 1, next[j - 1]! + 1));
    }
    before = row;
    row = next;
  }
  return row[b.length]!;
}
