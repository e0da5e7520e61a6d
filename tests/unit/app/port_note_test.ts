import { portNote, readListeners } from "../../../lib/app/port_note.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";

const UID = 997;
const at = (port: number, address = "0.0.0.0", uid = UID) => ({ address, port, uid });
const noteOn = (listeners, server = {}) =>
  portNote({ port: 8080, uid: UID, assigned: [8080, 8081, undefined], ...server }, listeners);

Deno.test("listening sockets are read from the kernel's tables for IPv4 and IPv6", async () => {
  const row = (local: string, uid: number) =>
    `   0: ${local} ${
      local.replace(/\w/g, "0")
    } 0A 00000000:00000000 00:00000000 00000000   ${uid}        0 4711 1 0 100\n`;
  const output = [
    row("0100007F:0BB8", UID),
    row("00000000:0016", 0),
    row(`${"0".repeat(32)}:1F90`, UID),
    row(`${"0".repeat(24)}01000000:1F90`, UID),
    row("0000000000000000FFFF00000200000A:1F90", UID),
  ].join("");
  const runScript = (_command, { onOutput }) =>
    Promise.resolve(onOutput(new TextEncoder().encode(output)) ?? {});
  deepEqual(await readListeners({ runScript }), [
    at(3000, "127.0.0.1"),
    at(22, "0.0.0.0", 0),
    at(8080, "[::]"),
    at(8080, "[::1]"),
    at(8080, "10.0.0.2"),
  ]);
});

Deno.test("a server that ignores $PORT is told which ports the application listens on", () => {
  equal(
    noteOn([at(3000), at(3000, "[::]"), at(8081), at(22, "0.0.0.0", 0)]),
    "serf: the application listens on port 3000, but not on $PORT (8080). Make the process listen on $PORT",
  );
  match(noteOn([at(10000), at(3000)]), /on ports 3000 and 10000, but/);
});

Deno.test("the ports of other processes and other users are not attributed to a server", () => {
  const none = "serf: the process is not listening on $PORT (8080) or on any other port";
  equal(noteOn([]), none);
  equal(noteOn([at(8081), at(3000, "0.0.0.0", 33), at(8080, "10.0.0.2", 33)]), none);
  for (const uid of [0, undefined]) {
    equal(noteOn([at(22, "0.0.0.0", 0)], { uid }), "serf: nothing is listening on $PORT (8080)");
  }
});

Deno.test("a server that uses $PORT at an address that the check cannot reach is told that address", () => {
  match(noteOn([at(8080, "[::1]"), at(3000)]), /on \$PORT \(8080\) only at \[::1\], but .* 127\.0\.0\.1\./);
});

Deno.test("there is no note if the port accepts connections, even through a proxy", () => {
  for (const address of ["0.0.0.0", "127.0.0.1", "[::]"]) equal(noteOn([at(8080, address)]), undefined);
  equal(noteOn([at(3000), at(8080, "0.0.0.0", 0)]), undefined);
});
