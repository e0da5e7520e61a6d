/** Tells a difference between two programs from one between two runs. */

const ATTEMPTS = 3;

/**
 * Compares until there is no difference, because a busy machine can change the order of lines and delay replies. Prints
 * the difference before each repetition. A case that is often repeated has a race, and will fail one day.
 * @param compare gets the number of earlier attempts.
 * @returns the last difference if every attempt had one, else undefined.
 */
export async function lastingDifference(
  compare: (earlier: number) => Promise<string | undefined>,
): Promise<string | undefined> {
  for (let earlier = 0;; earlier++) {
    const difference = await compare(earlier);
    if (difference === undefined || earlier + 1 === ATTEMPTS) return difference;
    console.error(`once more, after this difference: ${difference}`);
  }
}
