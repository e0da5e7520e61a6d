/**
 * Builds the platform for Deno programs that use this project as a library, either as a cluster member or as a client.
 */
import { createPorts } from "./deno_ports.ts";
import { FaultHook } from "./faults.ts";
import { fromThisDirectory } from "./files/working_directory.ts";
import { connect, listen } from "./net/deno_tcp.ts";
import { LIBRARY_STREAMS_MAX } from "../base/transport_limits.ts";
import type { Platform } from "./platform.ts";
import { SystemClock } from "./system_clock.ts";

export function createLibraryPlatform():
  & Omit<ReturnType<typeof createPorts>, "bindGossip">
  & Pick<Platform, "bindGossip"> {
  const faults = new FaultHook();
  const clock = new SystemClock(faults);
  const ports: ReturnType<typeof createPorts> = {
    ...createPorts(clock, faults, () => Promise.resolve(LIBRARY_STREAMS_MAX)),
    async openStorage(path, options) {
      const currentPath = fromThisDirectory();
      return (await import("./files/deno_storage.ts")).openDenoStorage(path, options, faults, currentPath);
    },
  };
  if ("listenDatagram" in Deno) return ports;
  // Deno's UDP API requires --unstable-net. `node:dgram` doesn't, but has more overhead per packet. Files and TCP still
  // use Deno's APIs: in Deno 2.9, `node:fs` blocks on the disk, and `node:net` stops accepting connections once it has
  // run out of file descriptors.
  return {
    ...ports,
    bindGossip: async (host, port, options) =>
      (await import("./node/bind_gossip.ts")).bindGossip(host, port, options, clock, faults, {
        listen,
        connect,
      }),
  };
}
