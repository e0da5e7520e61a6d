import { Histogram } from "../base/histogram.ts";

/** The upper limits, in milliseconds, of the ranges in which round-trip times are counted. */
const ROUND_TRIP_LIMITS = [0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500];

/** The counters of a memberlist. They only increase. Only the memberlist changes them. */
export class MemberlistCounters {
  packetsReceived = 0;
  bytesReceived = 0;
  packetsSent = 0;
  bytesSent = 0;
  /** Datagrams that the operating system refused to send. */
  sendsRefused = 0;

  /** Datagrams, streams and alive messages with an address outside of the allowed networks. */
  addressesRefused = 0;
  /** Datagrams and TCP requests that do not have the label of this cluster, see `MemberlistOptions.label`. */
  labelMismatches = 0;
  /** Datagrams and TCP requests that no installed key can decrypt. In an encrypted cluster, also those in plaintext. */
  undecryptable = 0;
  /** Datagrams with a wrong CRC. */
  badChecksums = 0;
  /** Malformed messages, which were dropped. */
  malformed = 0;
  /** Messages of an unknown type, or of a type that is not allowed in a datagram. */
  unsupported = 0;
  /** Messages that were incomplete or missing at the end of packets with several messages. */
  truncated = 0;
  /** Messages and requests that were refused because a limit was reached. */
  overLimit = 0;
  /** Pings that were meant for a node with another name. */
  strayPings = 0;
  /** Alive messages that have the name of a known node, but another address. */
  conflicts = 0;
  /** Alive messages that were ignored because the node table was full or the protocol versions were incompatible. */
  nodesRefused = 0;
  /** Nodes that were removed because the node table was full. */
  nodesEvicted = 0;

  /** Dead nodes that became alive again, and nodes that moved to another address. */
  returns = 0;

  probes = 0;
  /** Probes without an answer. */
  probesFailed = 0;
  /**
   * The round-trip times of probes that the target answered over UDP, in milliseconds. Acks that arrive after other
   * members were asked to ping the target are not counted.
   */
  readonly roundTripMs = new Histogram(ROUND_TRIP_LIMITS);
  /** Refutations of messages about the local node. */
  refutes = 0;
  /** Gossip packets sent. */
  gossips = 0;

  /** Inbound streams with a valid request. */
  streamsServed = 0;
  /** Inbound streams with an invalid or incomplete request. Streams without any data are not counted. */
  streamsFailed = 0;
  /** Merged push/pulls, inbound and outbound. */
  pushPulls = 0;
  /** Failed push/pulls, inbound and outbound. */
  pushPullsFailed = 0;
}
