import { resolve } from "node:path";
import {
  comparableAddress,
  findGroupFault,
  findToken,
  type TokenHost,
} from "../../../lib/access/token_files.ts";
import type { Files } from "../../../lib/platform/platform.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";

Deno.test("A relative socket path is made absolute before it is compared with a token's address", () => {
  const seenFrom = (directory, address) =>
    comparableAddress(address, { files: { absolutePath: (path) => resolve(directory, path) } });
  equal(seenFrom("/run/serf", "unix:rpc.sock"), "unix:/run/serf/rpc.sock");
  equal(seenFrom("/tmp", "unix:rpc.sock"), "unix:/tmp/rpc.sock");
  equal(seenFrom("/tmp", "127.0.0.1:7373"), "127.0.0.1:7373");
});

Deno.test("A client finds a token in SERF_TOKEN_DIR, but only together with the agent's address", () => {
  const texts = new Map([["/tokens/admin.token", "serf-token-1\n"], ["/tokens/address", "127.0.0.1:7373\n"]]);
  const host: TokenHost = {
    env: (name) => name === "SERF_TOKEN_DIR" ? "/tokens" : undefined,
    files: {
      stat: () => ({}),
      readText: (path) => texts.get(path)!,
      absolutePath: (path) => path,
      listDirectory: () => [],
    },
  };
  deepEqual(findToken(host), { token: "serf-token-1", address: "127.0.0.1:7373" });
  texts.delete("/tokens/address");
  equal(findToken(host), undefined);
});

Deno.test("A token file is reported if it belongs to a different group than its directory", () => {
  const faultWith = (statToken: () => object | undefined) => {
    const stat = (path: string) =>
      path === "/run/serf/write/token" ? statToken() : { "/run/serf/write": { gid: 50 } }[path];
    return findGroupFault("/run/serf", { stat } as Pick<Files, "stat">);
  };
  match(faultWith(() => ({ gid: 0 }))!, /group that owns \/run\/serf\/write cannot deploy.*chmod 2750/);
  equal(faultWith(() => ({ gid: 50 })), undefined);
  equal(faultWith(() => undefined), undefined, "the agent has not written the file yet");
  const denied = () => {
    throw new Error("permission denied");
  };
  equal(faultWith(denied), undefined, "this user cannot tell");
});
