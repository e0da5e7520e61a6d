/** Provides the Deno implementations of the disk and crypto interfaces used to transfer large files. */
import { DenoFileCrypto } from "./deno_file_crypto.ts";
import { DenoFileDisk, roomOf } from "./deno_file_disk.ts";
import type { DiskRoom, FilePorts } from "./file_ports.ts";
import { absolutePath } from "./working_directory.ts";

export const FILE_PORTS: FilePorts = {
  crypto: new DenoFileCrypto(),
  openDisk: (path) => new DenoFileDisk(path === undefined ? undefined : absolutePath(path)),
  roomAt,
};

async function roomAt(path: string): Promise<DiskRoom | undefined> {
  const { dirname } = process.getBuiltinModule("node:path");
  const absolute = absolutePath(path);
  const exists = await Deno.stat(absolute).then(() => true, () => false);
  return await roomOf(exists ? absolute : dirname(absolute));
}
