/**
 * Interfaces for channels, which are persistent connections that carry many requests and replies. This module contains
 * only types, which platform.ts re-exports.
 */
import type { Address } from "../../base/address.ts";
import type { FrameReader, Transport } from "../../base/ports.ts";

/** Limits how much of a reply is in flight. */
export interface FlowControl {
  /** How many bytes the peer may send before it waits for more credit, as stated in the request. 0 for no limit. */
  readonly windowBytes: number;
  /** Called when bytes of the reply have arrived. @returns the window from now on. */
  onBytes(count: number): number;
}

/** Sends requests to one address, one at a time. Keeps its connection open, and reconnects if necessary. */
export interface Channel {
  readonly to: Address;
  /** True once the peer has accepted a connection. */
  readonly hasConnected: boolean;
  /**
   * Has no time limit. @returns the reply. @throws {TransportError}
   * @param request must not change later. The peer can receive it twice.
   */
  exchange(request: Uint8Array, flow: FlowControl): Promise<Uint8Array>;
  /** An exchange in progress fails with a timeout. Idempotent. */
  close(): void;
}

export interface ChannelTransport extends Transport {
  /** Only the agent's real transport has channels. The caller must close them. */
  openChannel?(to: Address, newFrameReader: () => FrameReader): Channel;
}
