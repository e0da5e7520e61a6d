/** Tracks the sockets that are open at one address in the simulated network. */
import type { Address } from "../base/address.ts";
import type { TransportSink } from "../base/ports.ts";
import type { SimProcess } from "./sim_process.ts";

/** The TCP and UDP sockets with which one process listens at an address. */
export interface Listener {
  readonly bound: Address;
  readonly process: SimProcess;
  /** Receives packets and requests. Undefined before the process starts and after it exits. */
  readonly sink: TransportSink | undefined;
}

/**
 * An address of the simulated network, and the sockets that are open there. Several processes can use the address, one
 * at a time.
 */
export class SimHost {
  /** The sockets of the process that uses the address now, if any. */
  listener: Listener | undefined = undefined;
  /** Number of datagrams in the socket buffer. They wait until the process can receive them. */
  waitingPackets = 0;

  /** @param index the index of this host in {@linkcode Faults}. */
  constructor(readonly address: Address, readonly index: number) {}

  /** The sockets of the running process that receives packets at this address. Undefined if there is none. */
  get receiver(): Listener | undefined {
    const listener = this.listener;
    if (listener === undefined || listener.sink === undefined || !listener.process.alive) return undefined;
    return listener;
  }
}
