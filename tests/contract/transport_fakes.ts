/** Sinks for the transport's contract tests, with a simple framing. */
import type { Address } from "../../lib/base/address.ts";
import type { TransportError } from "../../lib/base/errors.ts";
import type {
  ExchangeSink,
  ExchangeStream,
  FrameReader,
  IdleStream,
  IdleStreamSink,
  TransportSink,
} from "../../lib/base/ports.ts";
import type { ContractTransport, TransportWorld } from "./transport_contract.ts";

/** The length as four big-endian bytes, then `payload`. */
export function framed(payload: Uint8Array): Uint8Array {
  const frame = new Uint8Array(4 + payload.length);
  new DataView(frame.buffer).setUint32(0, payload.length);
  frame.set(payload, 4);
  return frame;
}

class LengthReader implements FrameReader {
  constructor(readonly scannedLengths: number[]) {}

  scan(bytes: Uint8Array, length: number): number {
    this.scannedLengths.push(length);
    if (length < 4) return 0;
    const end = 4 + new DataView(bytes.buffer, bytes.byteOffset).getUint32(0);
    return length >= end ? end : 0;
  }
}

/** Holds a stream and records its end. */
export class Holder implements IdleStreamSink {
  /** The arguments of `onEnd`: at most one entry. */
  readonly ends: boolean[] = [];
  stream: IdleStream | undefined = undefined;

  keepOpen(stream: ExchangeStream): void {
    this.stream = stream.keepOpen(this);
  }

  onEnd(isGoodbye: boolean): void {
    this.ends.push(isGoodbye);
  }
}

/** Records everything that a transport delivers. */
export class ContractSink implements TransportSink {
  readonly packets: { from: string; bytes: Uint8Array }[] = [];
  /** The payloads of all requests, without their frames. */
  readonly requests: Uint8Array[] = [];
  /** Number of received bytes of each failed request. */
  readonly failures: number[] = [];
  readonly scannedLengths: number[] = [];
  exchangeFrom = "";
  /** Returns the complete reply, with its frame, for a request's payload. */
  answer: (payload: Uint8Array) => Uint8Array | null = () => null;
  refusesStreams = false;
  /** If set, holds the stream of the next request. */
  holder: Holder | undefined = undefined;

  onPacket(from: Address, bytes: Uint8Array): void {
    this.packets.push({ from: from.toString(), bytes: bytes.slice() });
  }

  newFrameReader(): FrameReader | null {
    if (this.refusesStreams) return null;
    this.scannedLengths.length = 0;
    return new LengthReader(this.scannedLengths);
  }

  onExchange(from: Address, request: Uint8Array, stream: ExchangeStream): Uint8Array | null {
    this.holder?.keepOpen(stream);
    this.holder = undefined;
    this.exchangeFrom = from.host;
    const payload = request.slice(4);
    this.requests.push(payload);
    return this.answer(payload);
  }

  onExchangeFailed(_from: Address, received: number, _error: TransportError): void {
    this.failures.push(received);
  }
}

/** Binds and starts an endpoint. */
export async function start(
  world: TransportWorld,
): Promise<{ transport: ContractTransport; sink: ContractSink; address: Address }> {
  const transport = await world.bind();
  const sink = new ContractSink();
  transport.start(sink);
  return { transport, sink, address: transport.bound };
}

/** Records the outcome of one exchange. */
export class Outcome implements ExchangeSink {
  readonly scannedLengths: number[] = [];
  /** Number of results. It must be 1 after the exchange. */
  count = 0;
  reply: Uint8Array | null | undefined = undefined;
  error: TransportError | undefined = undefined;

  /** @param holder holds the stream when the reply arrives. */
  constructor(readonly expectsReply = true, readonly holder?: Holder) {}

  newFrameReader(): FrameReader | null {
    return this.expectsReply ? new LengthReader(this.scannedLengths) : null;
  }

  onReply(reply: Uint8Array | null, stream?: ExchangeStream): void {
    if (stream !== undefined) this.holder?.keepOpen(stream);
    this.count++;
    this.reply = reply === null ? null : reply.slice();
  }

  onError(error: TransportError): void {
    this.count++;
    this.error = error;
  }
}
