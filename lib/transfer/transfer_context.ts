/** The dependencies shared by the sending and receiving sides of a file transfer. */
import type { Address } from "../base/address.ts";
import type { Clock, Random } from "../base/ports.ts";
import type { ChannelTransport } from "../platform/platform.ts";
import type { FileSet } from "./file_set.ts";
import type { FrameCodec } from "./frames.ts";
import type { PieceStore } from "./piece_store.ts";
import type { Reporter } from "./reporter.ts";

/** The time limit for one request and its reply. It is enough for a piece at 35 kbit/s. */
export const EXCHANGE_MS = 120_000;

/** What lib/transfer needs to know about the cluster. */
export interface MemberDirectory {
  /** The name of this member. */
  readonly self: string;
  /** Returns undefined unless `member` is a live peer. */
  addressOf(member: string): Address | undefined;
  /** Finds some members that have the set, or probably have it. Never rejects. */
  findHolders(set: FileSet): Promise<readonly string[]>;
}

export interface TransferContext {
  readonly clock: Clock;
  readonly random: Random;
  readonly transport: ChannelTransport;
  readonly members: MemberDirectory;
  readonly codec: FrameCodec;
  readonly store: PieceStore;
  readonly reporter: Reporter;
}
