/** Counts the packets, probes and errors of the memberlist layer, which handles membership and failure detection. */
import { Histogram } from "../base/histogram.ts";

/** Upper bounds of the round-trip time histogram buckets, in milliseconds. */
const ROUND_TRIP_LIMITS = [0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500];

/** The counters of one memberlist instance. They never decrease, and callers must treat them as read-only. */
export class MemberlistCounters {
  packetsReceived = 0;
  bytesReceived = 0;
  packetsSent = 0;
  bytesSent = 0;
  /** Datagrams that the operating system refused to send. */
  sendsRefused = 0;

  /** Datagrams, streams and `alive` messages that were refused because an address was outside the allowed networks. */
  addressesRefused = 0;
  /** Datagrams and TCP requests that lack this cluster's label. See `MemberlistOptions.label`. */
  labelMismatches = 0;
  /**
   * Datagrams and TCP requests that could not be decrypted with any installed key. Unencrypted messages also count if
   * this node requires encryption.
   */
  undecryptable = 0;
  /** Datagrams that failed the CRC check. */
  badChecksums = 0;
  /** Messages dropped because they were malformed. */
  malformed = 0;
  /** Messages of an unknown type, or of a type that is not allowed in a datagram. */
  unsupported = 0;
  /** Messages that were cut off or missing at the end of a compound packet. */
  truncated = 0;
  /** Messages and requests that were refused because a limit was reached. */
  overLimit = 0;
  /** Pings that reached this node but were meant for a node with a different name. */
  strayPings = 0;
  /** Name conflicts: cases where two nodes at different addresses used the same name. */
  conflicts = 0;
  /** How many `alive` messages were ignored due to a full node table, incompatible versions or a loopback address. */
  nodesRefused = 0;
  /** Nodes that were removed because the node table was full. */
  nodesEvicted = 0;

  /** How many times a node came back after being declared dead, or moved to another address. */
  returns = 0;

  probes = 0;
  /** Probes that went unanswered. */
  probesFailed = 0;
  /**
   * Round-trip times, in milliseconds, of probes that the target answered over UDP. Acks relayed by other members are
   * not counted.
   */
  readonly roundTripMs = new Histogram(ROUND_TRIP_LIMITS);
  /** How many times this node refuted a false claim about itself, such as a report that it had failed. */
  refutes = 0;
  /** Gossip packets sent. */
  gossips = 0;

  /** Inbound streams with a valid request. */
  streamsServed = 0;
  /** Inbound streams with an invalid or incomplete request. Streams without any data are not counted. */
  streamsFailed = 0;
  /** Successful push/pulls (full state exchanges over TCP), both inbound and outbound. */
  pushPulls = 0;
  /** Failed push/pulls, inbound and outbound. */
  pushPullsFailed = 0;
}
