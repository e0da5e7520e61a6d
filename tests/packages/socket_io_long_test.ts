/** The programs of docs/socket-io.md on Node.js, with the installed package and real clients. */
import { run } from "./project.ts";
import { inChatProject } from "./socket_io/servers.ts";

/** Versions of Socket.IO that never call `init()` of an adapter. */
const OLDER = ["4.8.1", "4.7.5"];

Deno.test("the Socket.IO adapter has the features of an adapter, and reports failures", () =>
  inChatProject([], async (folder) => {
    await run(folder, "node", "features.js");
    for (const version of OLDER) {
      await run(folder, "npm", "install", "--no-audit", "--prefer-offline", `socket.io@${version}`);
      await run(folder, "node", "features.js");
    }
  }));
