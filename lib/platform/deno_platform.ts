/** Builds the Deno implementation of {@linkcode Platform}. */
import { once } from "../base/once.ts";
import { SystemClock } from "./system_clock.ts";
import { createClientPlatform } from "./deno_client.ts";
import { defaultRoute } from "./default_route.ts";
import { collectGarbage, hasInterface, memoryRoom, memoryUsage } from "./deno_host.ts";
import { createPorts } from "./deno_ports.ts";
import { listenStream } from "./net/deno_stream.ts";
import { FaultHook } from "./faults.ts";
import { readOpenFiles, systemMonotonicUs, trimHeap } from "./process/c_library.ts";
import { keepExitStatuses } from "./process/ignored_signals.ts";
import type { Platform } from "./platform.ts";
import { findScript, killScript } from "./process/running_script.ts";

/**
 * Builds the platform. Modules that most commands do not need are loaded at their first use, so that these commands
 * start quickly.
 */
export function createPlatform(): Platform {
  const faults = new FaultHook();
  const clock = new SystemClock(faults);
  clock.closesBatchesEarly = true;
  const findLimits = async () => {
    const { raiseOpenFiles, shareFiles } = await import("./process/open_files.ts");
    return shareFiles(await raiseOpenFiles());
  };
  const socketLimits = once(findLimits);
  return {
    ...createClientPlatform(),
    // These override the clock and everything that depends on it.
    ...createPorts(clock, faults, async () => (await socketLimits()).gossipStreams),
    hasInterface,
    defaultRoute,
    socketLimits,
    uptimeMs: () => Deno.osUptime() * 1_000,
    systemMonotonicUs: () => Promise.resolve(systemMonotonicUs()),
    listenStream,
    bindService: async (host, port) =>
      (await import("./net/deno_service.ts")).bindService(host, port, faults),
    async serveHttp(host, port, limits, handler) {
      const { DenoHttpListener } = await import("./net/deno_http.ts");
      return new DenoHttpListener(host, port, limits, handler, clock);
    },
    startTls: async (connection, options) =>
      (await import("./net/tls_stream.ts")).startTls(connection, options),
    listenUnix: async (path, mode) => (await import("./net/unix_stream.ts")).listenUnix(path, mode),
    runScript: async (script, options) =>
      (await import("./process/deno_process.ts")).runScript(script, options),
    findScript,
    killScript,
    openDatagrams: async (hosts, port) =>
      (await import("./net/datagram_sender.ts")).openDatagrams(hosts, port),
    openUnixDatagrams: async (path) => (await import("./net/datagram_sender.ts")).openUnixDatagrams(path),
    readDashboard: async () => (await import("./files/dashboard_file.ts")).readDashboard(),
    filePorts: async () => (await import("./files/deno_file_ports.ts")).FILE_PORTS,
    removeAbandonedFiles: async () =>
      (await import("./files/temporary_directory.ts")).removeAbandonedDirectories(),
    memoryRoom,
    memoryUsage,
    openFiles: () => Promise.resolve(readOpenFiles()),
    listeningPorts: async () => (await import("./listening_ports.ts")).listeningPorts(),
    cpuTimeMs: () => clock.cpuMs(),
    collectGarbage(isThorough) {
      collectGarbage(isThorough);
      trimHeap();
    },
    openMulticast: async (options, listener) =>
      (await import("./net/deno_multicast.ts")).openMulticast(options, listener, faults),
    keepExitStatuses,
    onFault: (listener) => faults.listen(listener),
    onStall: (listener) => {
      clock.onStall = listener;
    },
  };
}
