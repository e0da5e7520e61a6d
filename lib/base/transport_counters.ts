/** Packet and stream statistics for the gossip transport. */

/** Counters of a gossip transport since it was bound. */
export class TransportCounters {
  packetsReceived = 0;
  packetsSent = 0;
  /** Outbound datagrams that were dropped, because too many sends were in progress (udp_socket.ts). */
  packetsDropped = 0;
  /** Failed sends and failed receives of datagrams. */
  packetErrors = 0;
  /** All inbound streams, including the refused ones. */
  streamsAccepted = 0;
  /** Inbound streams that were refused, or that were closed because a limit was reached (transport_limits.ts). */
  streamsRefused = 0;
  /** Inbound streams that ended before their request was complete. */
  streamsFailed = 0;
}
