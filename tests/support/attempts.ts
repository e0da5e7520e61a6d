/** Repeats a test of the full tier whose result depends on the time that real programs take. */

/** Runs `test` until it passes. Prints each failure before the repetition, and throws the last one. */
export async function withAttempts(test: () => Promise<void>, attempts = 3): Promise<void> {
  for (let attempt = 1; attempt < attempts; attempt++) {
    try {
      return await test();
    } catch (error) {
      console.error(`once more, after this failure: ${error}`);
    }
  }
  await test();
}
