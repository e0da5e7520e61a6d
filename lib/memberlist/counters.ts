/** Counters for a memberlist's traffic, probes and errors. */
import { Histogram } from "../base/histogram.ts";

/** Upper bounds of the round-trip time histogram buckets, in milliseconds. */
const ROUND_TRIP_LIMITS = [0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500];

/** A memberlist's counters. They never decrease, and callers must treat them as read-only. */
export class MemberlistCounters {
  packetsReceived = 0;
  bytesReceived = 0;
  packetsSent = 0;
  bytesSent = 0;
  /** Datagrams that the operating system refused to send. */
  sendsRefused = 0;

  /** Datagrams, streams and alive messages whose address is outside the allowed networks. */
  addressesRefused = 0;
  /** Datagrams and TCP requests that lack this cluster's label. See `MemberlistOptions.label`. */
  labelMismatches = 0;
  /**
   * Datagrams and TCP requests that no installed key could decrypt, including plaintext sent to an encrypted cluster.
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
  /** Pings addressed to a different node name. */
  strayPings = 0;
  /** Alive messages that used a known node's name with a different address. */
  conflicts = 0;
  /** Alive messages that were ignored because the node table was full or the protocol versions were incompatible. */
  nodesRefused = 0;
  /** Nodes that were removed because the node table was full. */
  nodesEvicted = 0;

  /** Dead nodes that became alive again, and nodes that moved to another address. */
  returns = 0;

  probes = 0;
  /** Probes that went unanswered. */
  probesFailed = 0;
  /**
   * Round-trip times, in milliseconds, of probes that the target answered over UDP. Acks relayed by other members are
   * not counted.
   */
  readonly roundTripMs = new Histogram(ROUND_TRIP_LIMITS);
  /** How many times the local node refuted a message about itself. */
  refutes = 0;
  /** Gossip packets sent. */
  gossips = 0;

  /** Inbound streams with a valid request. */
  streamsServed = 0;
  /** Inbound streams with an invalid or incomplete request. Streams without any data are not counted. */
  streamsFailed = 0;
  /** Push/pulls whose state was merged, both inbound and outbound. */
  pushPulls = 0;
  /** Failed push/pulls, inbound and outbound. */
  pushPullsFailed = 0;
}
