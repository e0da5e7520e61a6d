import { DenoFiles } from "../../../../lib/platform/files/deno_files.ts";
import { deepEqual, equal, rejects } from "../../../support/assert.ts";

Deno.test("Files.create() makes directories, overwrites nothing, and leaves no file after a failure", async () => {
  const directory = await Deno.makeTempDir();
  const files = new DenoFiles();
  const file = (name: string, text: string) => ({ path: `${directory}/new/${name}`, text, mode: 0o600 });
  try {
    await files.create([file("a", "first")]);
    await rejects(
      files.create([file("b", "second"), file("a", "second")]),
      /^Error: open \S+a: file exists$/,
    );
    deepEqual(files.listDirectory(`${directory}/new`), [{ name: "a", isDirectory: false }]);
    equal(files.readText(`${directory}/new/a`), "first");
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});
