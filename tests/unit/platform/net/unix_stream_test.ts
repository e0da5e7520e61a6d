import { deepEqual, equal, ok, rejects } from "../../../support/assert.ts";
import { dialUnix } from "../../../../lib/platform/net/dial_unix.ts";
import { listenUnix } from "../../../../lib/platform/net/unix_stream.ts";

/** Runs a test with a path for a socket, in a directory of its own. */
async function withPath(test: (path: string, directory: string) => Promise<void>): Promise<void> {
  const directory = await Deno.makeTempDir();
  try {
    await test(`${directory}/rpc.sock`, directory);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

/** Leaves a socket file on which no process listens, as a killed agent does. */
function leaveStaleSocket(path: string): void {
  // Renamed, because Deno 2.9 removes the file of a listener when the listener is closed.
  const listener = Deno.listen({ transport: "unix", path: `${path}.first` });
  Deno.renameSync(`${path}.first`, path);
  listener.close();
  ok(Deno.lstatSync(path).isSocket);
}

const UNIX_TEST = { ignore: Deno.build.os === "windows" };

Deno.test(
  "listenUnix() serves clients, and closing removes the file",
  UNIX_TEST,
  () =>
    withPath(async (path, directory) => {
      const listener = await listenUnix(path, 0o620);
      equal(Deno.lstatSync(path).mode! & 0o777, 0o620);
      const [near, far] = await Promise.all([dialUnix(path), listener.accept()]);
      deepEqual([near.remote, far!.remote], [`unix:${path}`, `unix:${path}`]);
      near.write(Uint8Array.of(1, 2));
      deepEqual(await far!.read(), Uint8Array.of(1, 2));
      far!.close();
      equal(await near.read(), null);
      near.close();
      listener.close();
      listener.close();
      equal(await listener.accept(), null);
      deepEqual([...Deno.readDirSync(directory)], [], "no file is left");
    }),
);

Deno.test(
  "closing a listener leaves a file that has replaced its socket",
  UNIX_TEST,
  () =>
    withPath(async (path) => {
      const first = await listenUnix(path, 0o660);
      await Deno.remove(path);
      const second = await listenUnix(path, 0o660);
      first.close();
      (await dialUnix(path)).close();
      await Deno.remove(path);
      await Deno.writeTextFile(path, "text");
      second.close();
      equal(await Deno.readTextFile(path), "text");
    }),
);

Deno.test(
  "listenUnix() replaces a stale socket, and no other file",
  UNIX_TEST,
  () =>
    withPath(async (path, directory) => {
      leaveStaleSocket(path);
      const listener = await listenUnix(path, 0o660);
      const inUse = { name: "TransportError", message: `listen unix ${path}: bind: address already in use` };
      await rejects(listenUnix(path, 0o660), inUse);
      (await dialUnix(path)).close();
      listener.close();
      await Deno.writeTextFile(path, "text");
      await rejects(listenUnix(path, 0o660), inUse);
      equal(await Deno.readTextFile(path), "text");
      deepEqual(Array.from(Deno.readDirSync(directory), ({ name }) => name), ["rpc.sock"]);
    }),
);

Deno.test(
  "listenUnix() and dialUnix() report errors with Go's texts",
  UNIX_TEST,
  () =>
    withPath(async (path, directory) => {
      await rejects(dialUnix(path), { message: `dial unix ${path}: connect: no such file or directory` });
      leaveStaleSocket(path);
      await rejects(dialUnix(path), { message: `dial unix ${path}: connect: connection refused` });
      const missing = `${directory}/none/x`;
      await rejects(listenUnix(missing, 0o660), {
        name: "TransportError",
        message: `listen unix ${missing}: bind: no such file or directory`,
      });
      const long = `${directory}/${"x".repeat(120)}`;
      await rejects(
        listenUnix(long, 0o660),
        /^TransportError: listen unix .*: bind: the path is too long for a socket$/,
      );
    }),
);
