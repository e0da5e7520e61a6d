/**
 * Lets file transfers share the gossip port. The first byte of a stream distinguishes a file request from gossip.
 *
 * This module and file_set.ts are always loaded. The rest of lib/transfer is loaded only if the agent uses file
 * transfers.
 */
import type { Address } from "../base/address.ts";
import type { TransportError } from "../base/errors.ts";
import type { ExchangeStream, FrameReader, LateReply, TransportSink } from "../base/ports.ts";

/** Does not collide with any memberlist message type. */
export const FRAME_TYPE = 0xf5;

export interface FileRequestSink {
  newFrameReader(): FrameReader;
  /** @param frame stays valid after the call. */
  onRequest(from: Address, frame: Uint8Array): LateReply | null;
}

export class SharedPort {
  /** While this is undefined, file requests get no reply. */
  files: FileRequestSink | undefined = undefined;

  /**
   * Returns the sink to give to the transport.
   * @param gossip receives all traffic except file requests, and decides which addresses may connect.
   */
  around(gossip: TransportSink): TransportSink {
    return {
      onPacket: (from, bytes) => gossip.onPacket(from, bytes),
      newFrameReader: (from) => this.#newFrameReader(gossip.newFrameReader(from)),
      onExchange: (from: Address, request: Uint8Array, stream: ExchangeStream) =>
        request[0] === FRAME_TYPE
          ? this.files?.onRequest(from, request) ?? null
          : gossip.onExchange(from, request, stream),
      onExchangeFailed: (from: Address, received: number, error: TransportError) =>
        gossip.onExchangeFailed(from, received, error),
    };
  }

  #newFrameReader(forGossip: FrameReader | null): FrameReader | null {
    if (forGossip === null) return null;
    let reader: FrameReader | undefined;
    return {
      scan: (bytes, length) => {
        if (length === 0) return 0;
        reader ??= bytes[0] === FRAME_TYPE && this.files?.newFrameReader() || forGossip;
        return reader.scan(bytes, length);
      },
      get announcedBytes() {
        return reader?.announcedBytes ?? 0;
      },
    };
  }
}
