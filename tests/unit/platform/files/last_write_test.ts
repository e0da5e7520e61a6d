/** Tests a file that is deleted while the agent is replacing it, as in `serf leave; rm snapshot*`. */
import { FileStorage } from "../../../../lib/platform/files/file_storage.ts";
import { nodeDisk } from "../../../../lib/platform/node/node_disk.ts";
import { write } from "../../../contract/storage_contract.ts";
import { deepEqual } from "../../../support/assert.ts";

Deno.test("An append does not bring back a file that was deleted while a leaving agent replaced it", async () => {
  const directory = Deno.makeTempDirSync({ prefix: "serf-storage-" });
  try {
    const path = `${directory}/snapshot`;
    const open: typeof nodeDisk.open = (name, options) => {
      if (name.endsWith(".compact")) Deno.removeSync(path);
      return nodeDisk.open(name, options);
    };
    const storage = await FileStorage.open({ ...nodeDisk, open }, path, { mayRecreate: () => false });
    for (const mode of ["replace", "sync"] as const) await write(storage, mode, new Uint8Array(1));
    storage.close();
    deepEqual([...Deno.readDirSync(directory)], []);
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
});
