/** Wraps Deno's operating system APIs for the host name, network interfaces, name resolution and signals. */
import { parseIp } from "../base/address.ts";
import type {
  InterfaceAddress,
  MemoryRoom,
  MemoryUsage,
  RuntimeInfo,
  ServiceTarget,
  SignalName,
} from "./platform.ts";
import { errorText } from "../base/error_text.ts";
import { attempt } from "../base/attempt.ts";
import { splitLabel } from "./address_labels.ts";
import { lookUpHost, serviceTargets } from "./name_lookup.ts";
import { closeDebugger } from "./process/debugger.ts";
import { addSignalListener, removeSignalListener } from "./process/ignored_signals.ts";
import { childDirectory } from "./files/working_directory.ts";

const GO_ARCH: Readonly<Record<string, string>> = { x86_64: "amd64", aarch64: "arm64" };

export function runtimeInfo(): RuntimeInfo {
  return {
    os: Deno.build.os,
    arch: GO_ARCH[Deno.build.arch] ?? Deno.build.arch,
    cpuCount: navigator.hardwareConcurrency,
    pid: Deno.pid,
    version: `deno ${Deno.version.deno}`,
  };
}

export function memoryUsage(): MemoryUsage {
  const { heapUsed, rss } = Deno.memoryUsage();
  return { usedBytes: heapUsed, residentBytes: rss };
}

export function memoryRoom(): MemoryRoom {
  const { getHeapStatistics } = process.getBuiltinModule("node:v8");
  const { heap_size_limit: limit, used_heap_size: used } = getHeapStatistics();
  // On Windows, Deno reports 0 for `available`, and puts the available memory in `free`.
  const { available, free } = Deno.systemMemoryInfo();
  return { machineBytes: available || free || Infinity, heapBytes: limit - used };
}

/** See `Platform.collectGarbage`. Does nothing without the V8 flag `--expose-gc`. */
export function collectGarbage(isThorough: boolean): void {
  const { gc } = globalThis as { gc?: (options: Readonly<Record<string, string>>) => void };
  gc?.({ type: "major", execution: "sync", flavor: isThorough ? "last-resort" : "regular" });
  // Another thread frees the dead buffers. Each collection first waits for that thread, and a minor one is short.
  gc?.({ type: "minor", execution: "sync" });
}

export function interfaceAddresses(): InterfaceAddress[] {
  return Deno.networkInterfaces().map(({ name, address, cidr }) => ({
    ...splitLabel(name, Deno.build.os),
    host: address.split("%", 1)[0]!,
    prefixLength: Number(cidr.slice(cidr.lastIndexOf("/") + 1)),
  }));
}

/**
 * True if the host has this network interface. Deno does not list interfaces without an address. So on Linux, this
 * function also searches the directory `/sys/class/net`, which has an entry for each interface.
 */
export function hasInterface(name: string): boolean {
  if (interfaceAddresses().some(({ interfaceName, label }) => interfaceName === name || label === name)) {
    return true;
  }
  // Only Linux has /sys/class/net. If it cannot be read, an interface without addresses is treated as missing.
  const entries = attempt(() => [...Deno.readDirSync("/sys/class/net")]) ?? [];
  return entries.some((entry) => entry.name === name);
}

/** Runs a program, and returns its standard output. @throws {Error} when the program cannot be started, or fails. */
export async function outputOf(command: string, args: readonly string[]): Promise<string> {
  const process = new Deno.Command(command, {
    args: [...args],
    cwd: childDirectory(),
    stdin: "null",
    stderr: "null",
    stdout: "piped",
  });
  const { code, stdout } = await process.output();
  if (code !== 0) throw new Error(`exit status ${code}`);
  return new TextDecoder().decode(stdout);
}

/** Resolves a name to IP literals: see lib/platform/name_lookup.ts. */
export function resolveHost(host: string): Promise<string[]> {
  // `await import()` does not work here: scripts/build/executable/bundle.ts turns the program into scripts, which cannot import
  // modules.
  return lookUpHost(host, (...query) => process.getBuiltinModule("node:dns").lookup(...query));
}

/**
 * Asks the DNS servers of the system for SRV records.
 *
 * @returns at least one server, those with the lowest priority value first.
 * @throws {Error} for example `lookup _serf._tcp.example.com: no SRV records`.
 */
export async function resolveService(name: string): Promise<ServiceTarget[]> {
  const records = await serviceRecords(name).catch((error) => {
    const cause = error instanceof Deno.errors.NotFound ? "no SRV records" : errorText(error);
    throw new Error(`lookup ${name}: ${cause}`, { cause: error });
  });
  return serviceTargets(name, records);
}

async function serviceRecords(name: string): Promise<Deno.SrvRecord[]> {
  try {
    return await Deno.resolveDns(name, "SRV");
  } catch (error) {
    // Deno rejects the whole file if it contains a single unknown option, such as `no-aaaa`.
    if (!errorText(error).includes("parsing resolv.conf")) throw error;
    let fault = error;
    // Try each DNS server in turn until one answers.
    for (const ipAddr of nameServers(await Deno.readTextFile("/etc/resolv.conf"))) {
      try {
        return await Deno.resolveDns(name, "SRV", { nameServer: { ipAddr } });
      } catch (error) {
        if (error instanceof Deno.errors.NotFound) throw error;
        fault = error;
      }
    }
    throw fault;
  }
}

/** The maximum number of DNS servers in resolv.conf that the C library uses (MAXNS). */
const NAME_SERVERS_MAX = 3;

/** Returns the `nameserver` addresses in a resolv.conf. Skips addresses with a zone, which Deno rejects. */
export function nameServers(resolvConf: string): string[] {
  const found = Array.from(resolvConf.matchAll(/^nameserver[ \t]+([^\s#;]+)/gm), ([, address]) => address!);
  return found.filter((address) => parseIp(address) !== undefined && !address.includes("%")).slice(
    0,
    NAME_SERVERS_MAX,
  );
}

/** The signal that reports a power failure. Only Linux has it. */
const POWER_FAILURE_SIGNAL = "SIGPWR";

/**
 * Windows has console events instead of signals. As in Go, Ctrl+C and Ctrl+Break mean SIGINT. Closing the console means
 * SIGTERM, which Deno reports as SIGHUP. But don't rely on that listener: Windows kills the process as soon as Deno's
 * console handler returns, and the handler does not wait for listeners. They may not run at all.
 */
const WINDOWS_SIGNALS: Readonly<Partial<Record<SignalName, readonly Deno.Signal[]>>> = {
  SIGINT: ["SIGINT", "SIGBREAK"],
  SIGTERM: ["SIGHUP"],
};

/** Returns the signals that Deno reports for `name`; empty if the system has no such signal. */
export function systemSignals(name: SignalName, os: string = Deno.build.os): readonly Deno.Signal[] {
  if (os === "windows") return WINDOWS_SIGNALS[name] ?? [];
  return name === POWER_FAILURE_SIGNAL && os !== "linux" ? [] : [name];
}

/** Calls `listener` for each signal `name`. @returns a function that removes the listener. */
export function onSignal(name: SignalName, listener: () => void): () => void {
  const signals = systemSignals(name);
  const onEach = () => {
    if (name === "SIGUSR1") closeDebugger();
    listener();
  };
  for (const signal of signals) addSignalListener(signal, onEach);
  return () => signals.forEach((signal) => removeSignalListener(signal, onEach));
}
