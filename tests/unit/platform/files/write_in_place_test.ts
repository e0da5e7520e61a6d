import { equal, rejects } from "../../../support/assert.ts";
import type { Disk } from "../../../../lib/platform/files/disk.ts";
import { writeInPlace } from "../../../../lib/platform/files/file_writing.ts";

/** The real disk, except that no file can grow beyond `bytesMax`. */
function diskWithRoomFor(bytesMax: number): Disk {
  const open = async (path: string, options: Deno.OpenOptions) => {
    const file = await Deno.open(path, options);
    const write = file.write.bind(file);
    let offset = options.append ? (await file.stat()).size : 0;
    return Object.assign(file, {
      async write(bytes: Uint8Array) {
        if (offset >= bytesMax) throw new Error("no space left on device");
        const count = await write(bytes.subarray(0, bytesMax - offset));
        offset += count;
        return count;
      },
    });
  };
  return { ...Deno, open };
}

Deno.test("writeInPlace() replaces the text, or keeps the old text whole if the disk is full", async () => {
  const path = await Deno.makeTempFile();
  const write = (text: string) => writeInPlace(diskWithRoomFor(16), path, new TextEncoder().encode(text));
  for (const text of ['["a"]', '["b", "a"]', '["b"]']) {
    await write(text);
    equal(await Deno.readTextFile(path), text);
  }
  await rejects(write('["new", "and long", "b"]'), /no space left/);
  equal(await Deno.readTextFile(path), '["b"]');
  await Deno.remove(path);
});
