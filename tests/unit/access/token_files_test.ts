import { resolve } from "node:path";
import { comparableAddress } from "../../../lib/access/token_files.ts";
import { equal } from "../../support/assert.ts";

Deno.test("A socket with the same name in another directory is not the address that a token belongs to", () => {
  const seenFrom = (directory, address) =>
    comparableAddress(address, { files: { absolutePath: (path) => resolve(directory, path) } });
  equal(seenFrom("/run/serf", "unix:rpc.sock"), "unix:/run/serf/rpc.sock");
  equal(seenFrom("/tmp", "unix:rpc.sock"), "unix:/tmp/rpc.sock");
  equal(seenFrom("/tmp", "127.0.0.1:7373"), "127.0.0.1:7373");
});
