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
  /** The number of datagrams that the operating system refused to send. */
  sendsRefused = 0;

  /** The number of datagrams, streams and `alive` messages that were rejected by the `allowedNetworks` filter. */
  addressesRefused = 0;
  /** The number of datagrams and TCP requests that lack this cluster's label. See `MemberlistOptions.label`. */
  labelMismatches = 0;
  /**
   * The number of datagrams and TCP requests that could not be decrypted with any installed key. If this node requires
   * encryption, the count includes unencrypted messages.
   */
  undecryptable = 0;
  /** The number of datagrams that failed the CRC check. */
  badChecksums = 0;
  /** The number of messages dropped because they were malformed. */
  malformed = 0;
  /** The number of messages of an unknown type, or of a type that is not allowed in a datagram. */
  unsupported = 0;
  /** The number of messages that were cut off or missing at the end of a compound packet. */
  truncated = 0;
  /** The number of messages and requests that were dropped because of a rate limit or capacity limit. */
  overLimit = 0;
  /** The number of pings that reached this node but were meant for a node with a different name. */
  strayPings = 0;
  /** The number of name conflicts, where two nodes at different addresses used the same name. */
  conflicts = 0;
  /**
   * The number of `alive` messages that were ignored for one of these reasons:
   * - The node table was full.
   * - The node had incompatible protocol versions.
   * - The node advertised a loopback address.
   */
  nodesRefused = 0;
  /** The number of nodes that were removed because the node table was full. */
  nodesEvicted = 0;

  /** The number of times a node changed its address or came back after being declared dead. */
  returns = 0;

  probes = 0;
  /** The number of probes that went unanswered. */
  probesFailed = 0;
  /**
   * Round-trip times, in milliseconds, of probes that the target answered over UDP. Acks relayed by other members are
   * not counted.
   */
  readonly roundTripMs = new Histogram(ROUND_TRIP_LIMITS);
  /** The number of times this node refuted a false claim about itself, such as a report that it had failed. */
  refutes = 0;
  /** The number of gossip packets sent. */
  gossips = 0;

  /** The number of inbound streams with a valid request. */
  streamsServed = 0;
  /** The number of inbound streams with an invalid or incomplete request. Streams without any data are not counted. */
  streamsFailed = 0;
  /** The number of successful push/pulls (full state exchanges over TCP), both inbound and outbound. */
  pushPulls = 0;
  /** The number of failed push/pulls, inbound and outbound. */
  pushPullsFailed = 0;
}
