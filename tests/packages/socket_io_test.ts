/** The programs of docs/socket-io.md on Node.js, with the installed package and real clients. */
import { deepEqual } from "../support/assert.ts";
import { run } from "./project.ts";
import { inChatProject, LOADS, withSerfServers } from "./socket_io/servers.ts";

Deno.test("the Socket.IO adapter", (t) =>
  inChatProject([], async (folder) => {
    await t.step("has the features of an adapter, and reports failures", async () => {
      await run(folder, "node", "features.js");
    });
    await t.step("loses, repeats and reorders nothing", () =>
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
  }));
