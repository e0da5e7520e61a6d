/** What the two sides of a transfer share. */
import type { Address } from "../base/address.ts";
import type { Clock, Random, Transport } from "../base/ports.ts";
import type { FileFrames } from "./frames.ts";
import type { PieceStore } from "./piece_store.ts";

/** The time for one exchange. At 1 Mbit/s, eight pieces at a time take 34 s. */
export const EXCHANGE_MS = 120_000;

export interface FileCounters {
  sentBytes: number;
  receivedBytes: number;
  /** Pieces from other members with a wrong hash. */
  rejectedPieces: number;
  /** Kept pieces that were missing or changed when they were read. */
  damagedPieces: number;
  /** Requests that were malformed, had a wrong key, or were too many. */
  refusedRequests: number;
}

export interface TransferParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly transport: Pick<Transport, "openExchange">;
  readonly frames: FileFrames;
  readonly store: PieceStore;
  /** The name of this member. */
  readonly self: string;
  /** Undefined unless it is another member, and alive. */
  addressOf(member: string): Address | undefined;
  count(counter: keyof FileCounters, amount: number): void;
  /** Logs at a bounded rate. */
  warn(text: string): void;
}
