/** The programs of docs/socket-io.md on Node.js, with the installed package and real clients. */
import { run } from "./project.ts";
import { inChatProject } from "./socket_io/servers.ts";

Deno.test("the Socket.IO adapter has the features of an adapter, and reports failures", () =>
  inChatProject([], async (folder) => {
    await run(folder, "node", "features.js");
  }));
