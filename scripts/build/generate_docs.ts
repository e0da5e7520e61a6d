/**
 * Generates the manual page, the shell completions, docs/commands.md and docs/configuration.md from the tables of commands and
 * options.
 *
 * ```
 * deno task docs
 * ```
 */
import { generatedDocs } from "./docs/generated_docs.ts";
import { ROOT } from "../support/root.ts";

for (const [path, text] of await generatedDocs()) {
  const file = `${ROOT}/${path}`;
  await Deno.mkdir(file.slice(0, file.lastIndexOf("/")), { recursive: true });
  await Deno.writeTextFile(file, text);
  console.log(path);
}
