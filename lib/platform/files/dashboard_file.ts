/**
 * Loads the dashboard's HTML from a separate file, which scripts/build/executable/dashboard.ts places next to the
 * program at build time.
 */
import { brotliDecompressSync } from "node:zlib";

const NAME = "dashboard.html.br";

/**
 * Returns the HTML of the dashboard, in UTF-8.
 * @throws {Error} when the program runs from its sources. Only the compiled program has the file.
 */
export function readDashboard(): Uint8Array<ArrayBuffer> {
  try {
    return new Uint8Array(brotliDecompressSync(Deno.readFileSync(new URL(NAME, Deno.mainModule))));
  } catch (cause) {
    if (!(cause instanceof Deno.errors.NotFound)) throw cause;
    throw new Error("The dashboard is only available in the compiled program: run 'deno task build'.", {
      cause,
    });
  }
}
