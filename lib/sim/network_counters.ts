/** Traffic and fault statistics for the simulated network. */

/** Counters of the simulated network. Tests read them to check that the simulated faults really occurred. */
export class NetworkCounters {
  /** Datagrams sent by nodes, and their bytes. */
  packetsSent = 0;
  packetBytesSent = 0;
  /** Datagrams delivered to nodes. A duplicate counts again. */
  packetsDelivered = 0;
  /** Datagrams lost at random, or because they were too large for the link. */
  packetsLost = 0;
  /** Datagrams lost on links that `Faults.setLink` has changed. `packetsLost` counts them, too. */
  packetsLostOnBadLinks = 0;
  packetsDuplicated = 0;
  /** Datagrams delayed at random, so that later datagrams could overtake them. */
  packetsHeldBack = 0;
  /** Datagrams dropped because a link was cut, or because a partition separates the two members. */
  packetsCut = 0;
  /** Datagrams sent to an address where nothing is listening, or still queued when their socket was closed. */
  packetsToClosedPorts = 0;
  /** Datagrams that the sender's operating system refused to send. */
  packetsRefused = 0;
  /** How often a datagram had to wait in a socket buffer, because the process could not receive it yet. */
  packetsDelayed = 0;
  /** Datagrams dropped because the socket buffer was full, at the sender or at the receiver. */
  packetsOverflowed = 0;

  exchangesOpened = 0;
  exchangeBytesSent = 0;
  /** Complete replies delivered to the nodes that sent the requests. */
  exchangesReplied = 0;
  /** Requests that failed because the connection was refused. */
  exchangesRefused = 0;
  /** Requests that timed out at the sender. */
  exchangesTimedOut = 0;
  /** Requests that failed because the connection broke, the peer's process ended or the peer refused the request. */
  exchangesBroken = 0;
  /** Requests and replies that arrived incomplete, because the connection broke at random. */
  exchangesTorn = 0;
  /** Connections that a node kept open after a request. If both nodes keep a connection open, it counts twice. */
  streamsKeptOpen = 0;
  /** How often a node was notified that one of its open connections had ended. */
  streamsEnded = 0;
  /** Open connections that a firewall has deleted from its table. The firewall then drops their segments. */
  streamsForgotten = 0;
  /** TCP segments lost at random, to a blocked link or to a partition. They are retransmitted until a timeout. */
  segmentsLost = 0;
}
