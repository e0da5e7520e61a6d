/**
 * Finds files whose names are not valid UTF-8. Deno cannot open these files, and before version 2.5 it also omits them
 * from directory listings.
 */
import { attempt } from "../../base/attempt.ts";

interface Entry {
  readonly name: string;
  readonly isDirectory: boolean;
}

/**
 * Adds the files whose names are not UTF-8 to the entries that Deno lists. Each byte above 0x7f is a lone surrogate, see
 * base/byte_text.ts. Adds nothing if the host has no program `ls`.
 */
export function withForeignNames(directory: string, listed: readonly Entry[]): Entry[] {
  // Later Deno versions list non-UTF-8 names with replacement characters. Running `ls` would slow down a command.
  const mayHaveAny = Deno.version.deno.startsWith("2.4.") ||
    listed.some(({ name }) => name.includes("\ufffd"));
  const foreign = mayHaveAny ? foreignNames(directory) : [];
  const replaced = foreign.map((name) => name.toWellFormed());
  return [
    ...listed.filter(({ name }) => !replaced.includes(name)),
    ...foreign.map((name) => ({ name, isDirectory: false })),
  ];
}

function foreignNames(directory: string): string[] {
  if (Deno.build.os === "windows") return [];
  const { Buffer, isUtf8 } = process.getBuiltinModule("node:buffer");
  return attempt(() => {
    const { stdout } = new Deno.Command("ls", { args: ["-Ap", "--", directory], stderr: "null" })
      .outputSync();
    return Buffer.from(stdout).toString("latin1").split("\n")
      .filter((name) => !name.endsWith("/") && !isUtf8(Buffer.from(name, "latin1")))
      .map((name) =>
        name.replace(/[\x80-\xff]/g, (char) => String.fromCharCode(0xdc00 + char.charCodeAt(0)))
      );
  }) ?? [];
}
