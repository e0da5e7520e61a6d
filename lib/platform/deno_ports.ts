/** The part of the platform that members in other programs use, too (lib/library). */
import { attempt } from "../base/attempt.ts";
import { interfaceAddresses, resolveHost, resolveService } from "./deno_host.ts";
import type { FaultHook } from "./faults.ts";
import { connect } from "./net/deno_tcp.ts";
import { dialStream } from "./net/dial.ts";
import { isPermitted } from "./permitted.ts";
import type { Platform } from "./platform.ts";
import type { SystemClock } from "./system_clock.ts";
import { SystemRandom } from "./system_random.ts";

/** One for the process, because it is never closed. */
const randomDevice = isPermitted({ name: "read", path: "/dev/urandom" })
  ? attempt(() => Deno.openSync("/dev/urandom"))
  : undefined;

/** @param gossipStreams returns the maximum number of gossip streams in each direction. */
export function createPorts(
  clock: SystemClock,
  faults: FaultHook,
  gossipStreams: () => Promise<number>,
) {
  return {
    clock,
    random: new SystemRandom(randomDevice),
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
    dialUnix: async (path) => (await import("./net/unix_stream.ts")).dialUnix(path),
    onFault: (listener) => faults.listen(listener),
  } satisfies Partial<Platform>;
}
