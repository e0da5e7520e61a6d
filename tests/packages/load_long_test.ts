/** The installed package under load. An overloaded machine loses answers, so only the full tier has these tests. */
import { deepEqual } from "../support/assert.ts";
import { inChatProject, LOADS, withSerfServers } from "./socket_io/servers.ts";
import { THEIRS } from "../lab/binaries.ts";
import { testApi } from "./library_api.ts";

Deno.test({
  name: "the library loses no messages under load",
  ignore: THEIRS === undefined,
  fn: (t) =>
    inChatProject([], async (folder) => {
      await t.step(
        "bursts of calls lose nothing, with members and clients, on Node.js and Deno",
        () => testApi(folder, "bursts"),
      );
      await t.step("the Socket.IO adapter loses, repeats and reorders nothing", () =>
        withSerfServers(folder, async ({ send }) => {
          for (const load of LOADS) {
            const { lost, repeated, reordered } = await send({ ...load, senders: 1, seconds: 1 });
            deepEqual(
              { lost, repeated, reordered },
              { lost: 0, repeated: 0, reordered: 0 },
              JSON.stringify(load),
            );
          }
        }));
    }),
});
