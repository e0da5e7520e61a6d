/** The environment shared by all nodes in a simulation. */
import { Address, type AddressFamily } from "../base/address.ts";
import type { CorePorts } from "../base/ports.ts";
import { Faults } from "./faults.ts";
import { type RecordWatcher, SharedRecordMap, SharedRecords } from "./shared_records.ts";
import { SimClock } from "./sim_clock.ts";
import { SimNetwork } from "./sim_network.ts";
import { TraceHash } from "./trace_hash.ts";

/** What all nodes of a simulation share: time, network, faults and a hash of everything that happens. */
export class SimWorld {
  readonly clock = new SimClock();
  readonly trace = new TraceHash();
  readonly faults = new Faults();
  readonly network: SimNetwork;
  readonly #records = { nodes: new SharedRecords<object>(), members: new SharedRecords<object>() };

  /**
   * @param traced true to include every delivered packet in {@linkcode trace}. This makes comparisons between runs
   *   stricter, but slows down the simulation.
   */
  constructor(readonly seed: number, readonly family: AddressFamily = "ipv4", traced = true) {
    this.network = new SimNetwork(this.clock, seed, this.faults, traced ? this.trace : undefined);
  }

  /** Returns the function that creates the tables of the member `name`. Members share equal records. */
  recordsOf(name: string, onNodeChange?: RecordWatcher): NonNullable<CorePorts["createRecords"]> {
    return <T extends object>(table: "nodes" | "members") =>
      new SharedRecordMap(
        this.#records[table] as SharedRecords<T>,
        name,
        table === "nodes" ? onNodeChange : undefined,
      );
  }

  /** Returns the address of a node: `10.0.0.1:7946` or `[fd00::1]:7946` for node 0, the next address for node 1, ... */
  address(index: number, port = 7946): Address {
    const number = index + 1;
    const host = this.family === "ipv6"
      ? `fd00::${(number >> 16).toString(16)}:${(number & 0xffff).toString(16)}`
      : `10.${(number >> 16) & 255}.${(number >> 8) & 255}.${number & 255}`;
    return Address.fromHost(host, port);
  }
}
