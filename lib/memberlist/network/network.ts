/** The dependencies that memberlist components use to send datagrams and open streams. */
import type { MemberlistEngine } from "../engine.ts";
import type { PacketSender } from "./packet_sender.ts";
import type { StreamFrames } from "./stream_frames.ts";

export interface Network {
  readonly engine: MemberlistEngine;
  readonly sender: PacketSender;
  readonly frames: StreamFrames;
}
