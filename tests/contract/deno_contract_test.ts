/** Runs the contract tests on Deno's clock, sockets and files. */
import type { Storage } from "../../lib/base/ports.ts";
import { SystemClock } from "../../lib/platform/system_clock.ts";
import { openDenoStorage } from "../../lib/platform/files/deno_storage.ts";
import { DenoTransport } from "../../lib/platform/net/deno_transport.ts";
import { FaultHook } from "../../lib/platform/faults.ts";
import { IPV6 } from "../support/capabilities.ts";
import { clockContract } from "./clock_contract.ts";
import { realClockWorld, realWorld } from "./real_world.ts";
import { storageContract } from "./storage_contract.ts";
import { transportContract, type TransportWorld } from "./transport_contract.ts";

clockContract("SystemClock", () => realClockWorld(new SystemClock(new FaultHook())));

// Outgoing streams come from the host's first address. The tests expect the bound address, so both must be equal.
transportContract("DenoTransport over IPv4", () => denoWorld("127.0.0.1"));
transportContract("DenoTransport over IPv6", () => denoWorld("::1"), [IPV6]);

storageContract("DenoStorage", () => {
  const directory = Deno.makeTempDirSync({ prefix: "serf-storage-" });
  let storage: Storage | undefined;
  return {
    async open() {
      storage?.close();
      return storage = await openDenoStorage(`${directory}/snapshot`);
    },
    close() {
      storage?.close();
      Deno.removeSync(directory, { recursive: true });
    },
  };
});

function denoWorld(host: string): TransportWorld {
  return realWorld((clock) => new DenoTransport(host, 0, { tcpTimeoutMs: 1000 }, clock, new FaultHook()));
}
