/** Builds the parts of the Deno platform that are shared by the agent and the embeddable library (lib/library). */
import { interfaceAddresses, resolveHost, resolveService } from "./deno_host.ts";
import { createRandom } from "./deno_random.ts";
import type { FaultHook } from "./faults.ts";
import { connect } from "./net/deno_tcp.ts";
import { dialStream } from "./net/dial.ts";
import { dialUnix } from "./net/dial_unix.ts";
import type { Platform } from "./platform.ts";
import type { SystemClock } from "./system_clock.ts";

/** @param gossipStreams returns the maximum number of gossip streams in each direction. */
export function createPorts(
  clock: SystemClock,
  faults: FaultHook,
  gossipStreams: () => Promise<number>,
) {
  return {
    clock,
    random: createRandom(),
    hostname: Deno.hostname,
    interfaces: interfaceAddresses,
    resolveHost,
    resolveService,
    async bindGossip(host, port, options) {
      const { DenoTransport } = await import("./net/deno_transport.ts");
      return new DenoTransport(host, port, options, clock, faults, await gossipStreams());
    },
    openStorage: async (path, options) =>
      (await import("./files/deno_storage.ts")).openDenoStorage(path, options, faults),
    dialStream: (...dial) => dialStream({ connect, resolveHost }, ...dial),
    dialUnix,
    onFault: (listener) => faults.listen(listener),
  } satisfies Partial<Platform>;
}
