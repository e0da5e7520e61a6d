/** Builds the parts of the platform that a Node.js program needs in order to act as a cluster member or client. */
import { openSync, readSync } from "node:fs";
import { hostname } from "node:os";
import { resolve } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { FaultHook } from "../faults.ts";
import { FileStorage } from "../files/file_storage.ts";
import { dialError } from "../go_errors.ts";
import { dialStream } from "../net/dial.ts";
import { QueuedConnection } from "../net/queued_connection.ts";
import { BlockPool } from "../net/send_queue.ts";
import type { Platform, StreamConnection } from "../platform.ts";
import { SystemClock } from "../system_clock.ts";
import { type RandomDevice, SystemRandom } from "../system_random.ts";
import { bindGossip } from "./bind_gossip.ts";
import { connectTcp as connect, connectUnix } from "./node_connection.ts";
import { nodeDisk } from "./node_disk.ts";
import { interfaceAddresses, resolveHost, resolveService } from "./node_host.ts";

/** Shared by the whole process, because it is never closed. */
const randomDevice: RandomDevice | undefined = attempt(() => {
  const device = openSync("/dev/urandom", "r");
  return { readSync: (bytes) => readSync(device, bytes) };
});

/** The result is a `LibraryPlatform` (lib/library/library_platform.ts). */
export function createNodePlatform() {
  const faults = new FaultHook();
  const clock = new SystemClock(faults);
  return {
    clock,
    random: new SystemRandom(randomDevice),
    hostname,
    interfaces: interfaceAddresses,
    resolveHost,
    resolveService,
    bindGossip: (host, port, options) => bindGossip(host, port, options, clock, faults),
    // The program can change its working directory later.
    openStorage: (path, options) => FileStorage.open(nodeDisk, resolve(path), options, faults),
    dialStream: (...dial) => dialStream({ connect, resolveHost }, ...dial),
    dialUnix,
    onFault: (listener) => faults.listen(listener),
  } satisfies Partial<Platform>;
}

async function dialUnix(path: string): Promise<StreamConnection> {
  try {
    return new QueuedConnection(await connectUnix(path), `unix:${path}`, new BlockPool());
  } catch (error) {
    throw dialError(path, error, "unix");
  }
}
