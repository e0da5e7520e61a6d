/** Sends the UDP pings that the failure detector uses to check whether a node is alive. */
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { MemberlistEngine } from "../engine.ts";
import { accuse, encodeAccusation, encodePing, MessageType, pingFrom } from "../messages/messages.ts";
import { type NodeState, NodeStatus } from "../state/node_state.ts";
import type { PacketSender } from "../network/packet_sender.ts";

// Only one ping is encoded at a time, so all callers can share the writers.
const pingWriter = new MsgpackWriter();
const suspectWriter = new MsgpackWriter();

/**
 * Sends a UDP ping to `target`. A suspected target also gets a `suspect` message, so that it can refute the suspicion
 * (Lifeguard IV-C). The `suspect` message comes before the ping, which lets the target piggyback its refutation on the
 * ack.
 * @returns false when the operating system refused the packet.
 */
export function sendPing(
  { local, options }: MemberlistEngine,
  sender: PacketSender,
  target: NodeState,
  seqNo: number,
): boolean {
  encodePing(pingWriter.reset(), pingFrom(local, seqNo, target.name));
  if (target.status !== NodeStatus.suspect || !options.lifeguard.buddy) {
    return sender.sendDirect(target.address, pingWriter.view());
  }
  encodeAccusation(suspectWriter.reset(), MessageType.suspect, accuse(target, local.name));
  return sender.sendPair(target, suspectWriter.view(), pingWriter.view());
}
