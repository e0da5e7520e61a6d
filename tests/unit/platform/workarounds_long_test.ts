/**
 * The faults of Deno that lib/platform works around. A test fails when the oldest supported version does not have the
 * fault any more. Then the workaround that it names can go.
 */
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { match, ok } from "../../support/assert.ts";
import { readDocument } from "../../support/documents.ts";
import { DenoFiles } from "../../../lib/platform/files/deno_files.ts";
import { systemMonotonicUs } from "../../../lib/platform/process/c_library.ts";
import { closeAll } from "./fakes.ts";
import { sleep } from "../../lab/waiting.ts";

const HOST = "127.0.10.130";
const [, OLDEST] = /The code runs on Deno ([\d.]+) to/.exec(await readDocument("CONTRIBUTING.md"))!;

/** @param hasFault tries what the workaround avoids. */
function testWorkaround(workaround: string, fault: string, hasFault: () => boolean | Promise<boolean>): void {
  Deno.test(`Deno ${OLDEST} ${fault}`, async () => {
    const isNeeded = await hasFault() || !Deno.version.deno.startsWith(`${OLDEST}.`);
    ok(isNeeded, `Deno ${OLDEST} no longer needs a workaround: remove ${workaround}`);
  });
}

/** Both ends of a TCP connection. */
async function connect(): Promise<readonly [Deno.TcpConn, Deno.TcpConn]> {
  using listener = Deno.listen({ hostname: HOST, port: 0 });
  return await Promise.all([Deno.connect({ hostname: HOST, port: listener.addr.port }), listener.accept()]);
}

testWorkaround(
  "lib/platform/net/deno_http.ts, and serve with node:http",
  "ignores the maximum number of connections of node:http",
  async () => {
    const server = createServer((_, response) => response.end());
    server.maxConnections = 1;
    await new Promise<void>((done) => server.listen(0, HOST, done));
    const { port } = server.address() as AddressInfo;
    const first = await Deno.connect({ hostname: HOST, port });
    await sleep(20);
    const second = await Deno.connect({ hostname: HOST, port });
    try {
      await second.write(new TextEncoder().encode("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"));
      return await second.read(new Uint8Array(100)) !== null;
    } catch {
      return false;
    } finally {
      closeAll(first, second);
      await new Promise((done) => server.close(done));
    }
  },
);

testWorkaround(
  "lib/platform/net/pending_writes.ts, and StreamConnection.released()",
  "does not end a pending write when the connection is closed",
  async () => {
    const [near, far] = await connect();
    let isPending = true;
    const written = (async () => {
      for (;;) await near.write(new Uint8Array(1_000_000));
    })().catch(() => isPending = false);
    await sleep(50);
    near.close();
    await sleep(20);
    const wasPending = isPending;
    far.close();
    await written;
    return wasPending;
  },
);

testWorkaround(
  "lib/platform/files/foreign_names.ts",
  "cannot open files whose names are not UTF-8",
  () => {
    const directory = Deno.makeTempDirSync();
    try {
      const args = ["-c", 'echo > "$1/$(printf "a\\377")"', "sh", directory];
      ok(new Deno.Command("/bin/sh", { args }).outputSync().success);
      match(new DenoFiles().listDirectory(directory).map(({ name }) => name).join(), /^a\udcff$/);
      const [listed] = Deno.readDirSync(directory);
      return listed === undefined || !canOpen(`${directory}/${listed.name}`);
    } finally {
      Deno.removeSync(directory, { recursive: true });
    }
  },
);

function canOpen(path: string): boolean {
  try {
    Deno.openSync(path).close();
    return true;
  } catch {
    return false;
  }
}

testWorkaround(
  "fromStartDirectory() in lib/platform/files/working_directory.ts",
  "cannot start a process from a deleted directory",
  async () => {
    const program = `const directory = Deno.makeTempDirSync();
      Deno.chdir(directory);
      Deno.removeSync(directory);
      new Deno.Command("true", { cwd: "/" }).outputSync();`;
    const { success } = await new Deno.Command(Deno.execPath(), { args: ["eval", program] }).output();
    return !success;
  },
);

testWorkaround(
  "systemMonotonicUs() in lib/platform/process/c_library.ts, and use process.hrtime()",
  "counts the time of process.hrtime() from the start of the process",
  () => {
    const [seconds] = process.hrtime();
    return !(Math.abs(seconds - systemMonotonicUs()! / 1e6) <= 2);
  },
);

testWorkaround(
  "relay() in lib/platform/net/tls_stream.ts",
  "cannot close a connection during its TLS handshake",
  async () => {
    const [client, server] = await connect();
    const bytes = new Uint8Array(16_384);
    const secure = await Deno.startTls(client, { hostname: "localhost" });
    const handshake = secure.handshake().catch(() => {});
    await server.read(bytes);
    secure.close();
    const end = server.read(bytes).then(() => false, () => false);
    const [isOpen] = await Promise.all([Promise.race([end, sleep(100).then(() => true)]), sleep(100)]);
    server.close();
    await Promise.all([end, handshake]);
    return isOpen;
  },
);
