/** The rules in files.md, on simulated agents. */
import { playTo } from "./ends.ts";

const table = await Deno.readTextFile(new URL("sequences.txt", import.meta.url));
for (const line of table.split("\n").filter((line) => /^[^#]/.test(line))) {
  const [title, sequence, end] = line.split(" | ");
  Deno.test(`versions and secrets: ${title}`, async () => void await playTo(sequence, end));
}
