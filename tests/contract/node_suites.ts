/** Registers the contract tests of the ports for Node.js. Deno runs them, too. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import type { Storage } from "../../lib/base/ports.ts";
import { FileStorage } from "../../lib/platform/files/file_storage.ts";
import { nodeDisk } from "../../lib/platform/node/node_disk.ts";
import { createNodePlatform } from "../../lib/platform/node/node_platform.ts";
import { IPV6 } from "../support/capabilities.ts";
import { clockContract } from "./clock_contract.ts";
import "./node_platform_suite.ts";
import { realClockWorld, realWorld } from "./real_world.ts";
import { storageContract } from "./storage_contract.ts";
import { transportContract } from "./transport_contract.ts";
import { bindGossip } from "../../lib/platform/node/bind_gossip.ts";
import { FaultHook } from "../../lib/platform/faults.ts";

clockContract("Node.js", () => realClockWorld(createNodePlatform().clock));

for (const [family, host, needs] of [["IPv4", "127.0.0.1", []], ["IPv6", "::1", [IPV6]]] as const) {
  transportContract(`Node.js over ${family}`, () => {
    return realWorld((clock) => bindGossip(host, 0, { tcpTimeoutMs: 1000 }, clock, new FaultHook()));
  }, needs);
}

storageContract("Node.js", () => {
  const directory = mkdtempSync(`${tmpdir()}/serf-storage-`);
  let storage: Storage | undefined;
  return {
    async open() {
      storage?.close();
      return storage = await FileStorage.open(nodeDisk, `${directory}/snapshot`);
    },
    close() {
      storage?.close();
      rmSync(directory, { recursive: true });
    },
  };
});
