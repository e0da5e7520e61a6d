/** Reads a CLI command's input from a large file or a pipe. */
import { systemErrorText } from "../go_errors.ts";
import type { FileInput } from "./file_ports.ts";
import { fill } from "./file_writing.ts";
import { fromStartDirectory } from "./working_directory.ts";

export async function openInput(path: string): Promise<FileInput> {
  const explain = (operation: string) => (error: unknown) => {
    throw new Error(`${operation} ${path}: ${systemErrorText(error)}`, { cause: error });
  };
  const file = path === "-" ? undefined : await Deno.open(fromStartDirectory(path)).catch(explain("open"));
  const info = await file?.stat();
  if (info?.isDirectory) {
    file!.close();
    throw new Error(`${path} is a directory. Pack it into an archive, for example with tar`);
  }
  return {
    size: info?.isFile ? info.size : undefined,
    read: (buffer) => fill(file ?? Deno.stdin, buffer).catch(explain("read")),
    hasChanged: async () => info?.isFile === true && isWrittenBetween(info, await file!.stat()),
    close: () => file?.close(),
  };
}

/**
 * Programs such as `cp -p` can restore `mtime`, but not `ctime`. However, `ctime` also changes when a rename replaces
 * the file. In that case, the open file loses a link but keeps its content.
 */
function isWrittenBetween(before: Deno.FileInfo, after: Deno.FileInfo): boolean {
  if (before.mtime?.getTime() !== after.mtime?.getTime()) return true;
  return before.ctime?.getTime() !== after.ctime?.getTime() && before.nlink === after.nlink;
}
