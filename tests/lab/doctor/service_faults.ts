/** How the faults of `service_fault_list.ts` happen in a simulated cluster. */
import { encodeQuery } from "../dns_client.ts";
import type { BeginFault } from "./faults.ts";
import { CONFIG_DIRECTORY, type Machine, type Options } from "./machine.ts";
import type { SERVICE_FAULT_LIST } from "./service_fault_list.ts";
import { type DoctorWorld, WEB_CHECK, WEB_FILE, WEB_HANDLER } from "./world.ts";

export const DNS_OPTIONS = { dns_addr: "127.0.0.1:8600" };
const NEW_PORT = 9_090;
const QUERY_INTERVAL_MS = 5_000;

/** Edits a file, and reloads. */
export async function reload(machine: Machine, changes: Options, file?: string): Promise<void> {
  machine.configure(changes, file);
  const { faults } = await machine.agent.reload();
  if (faults.length > 0) throw new Error(`The reload of ${machine.name} has failed: ${faults[0]}`);
}

/** Begins a rollout that retains its version. @param targets none for all members. */
export async function rollOut(
  leader: Machine,
  version: string,
  targets: readonly Machine[] = [],
  name = "deploy",
) {
  const rollout = await leader.agent.deployments.plan({
    name,
    payload: new TextEncoder().encode(version),
    filterNodes: targets.map(({ name }) => name),
    filterTags: new Map(),
    batch: "1",
    maxFailures: "0",
    retain: targets.length === 0,
  });
  rollout.start();
  return rollout;
}

/** Lets a client on a machine ask for a name, without end. */
export function keepAsking(world: DoctorWorld, machine: Machine, name: () => string): void {
  machine.platform.askDns?.(encodeQuery(name(), "SRV"));
  world.later(QUERY_INTERVAL_MS, () => keepAsking(world, machine, name));
}

export function rename({ files }: Machine, from: string, to: string): void {
  files.set(`${CONFIG_DIRECTORY}/${to}`, files.readText(`${CONFIG_DIRECTORY}/${from}`));
  files.delete(`${CONFIG_DIRECTORY}/${from}`);
}

export const SERVICE_FAULTS: Readonly<Record<keyof typeof SERVICE_FAULT_LIST, BeginFault>> = {
  "copy-down": (_, [host]) => {
    host!.app.port = undefined;
  },
  "service-down": (_, hosts) => {
    const checks = [{ tags: { db: "5432" }, tcp: "127.0.0.1:5432" }];
    for (const host of hosts) void reload(host, { checks }, "db.json");
  },
  "rollout-fails": (_, [host]) => {
    host!.deployEnd = "failed";
    void rollOut(host!, "v2", [host!]);
  },
  "catch-up-fails": (world, [host]) => {
    host!.deployEnd = "failed";
    host!.configure({ event_handlers: [{ ...WEB_HANDLER, retries: 100 }] }, WEB_FILE);
    world.restart(host!);
    host!.disks.clear();
  },
  "catch-up-hangs": (world, [host]) => {
    host!.deployEnd = "never";
    world.restart(host!);
    host!.disks.clear();
  },
  "misspelt-event": (_, [host]) => {
    void reload(host!, { event_handlers: [{ ...WEB_HANDLER, events: ["user:delpoy"] }] }, WEB_FILE);
  },
  "renamed-file": (world, [host]) => {
    rename(host!, WEB_FILE, "web.conf");
    world.restart(host!);
  },
  "moved-port": (_, [host]) => {
    host!.app.port = NEW_PORT;
    void reload(host!, { checks: [{ ...WEB_CHECK, tcp: `127.0.0.1:${NEW_PORT}` }] }, WEB_FILE);
  },
  "misspelt-name": (world, [host]) => {
    world.restart(host!, DNS_OPTIONS);
    keepAsking(world, host!, () => "_wbe._tcp.serf");
  },
  "dns-reloaded": (_, [host]) => void reload(host!, DNS_OPTIONS),
  "tcp-mtu": ({ links }, [host]) => links.change({ messageBytesMax: 1_000 }, (from) => from === host!.host),
};
