/** The agent's DNS server. It decides which clients to answer and limits the size of each reply. */
import type { Address } from "../base/address.ts";
import { faultText } from "../base/error_text.ts";
import { type IpNetwork, isInNetworks, parseNetwork } from "../base/ip_network.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import type { Metric, MetricsSink } from "../base/metrics.ts";
import { type Clock, type Logger, LogLevel, type Random } from "../base/ports.ts";
import { isLoopback } from "../base/special_addresses.ts";
import type { ServiceSockets } from "../platform/platform.ts";
import type { Serf } from "../serf/serf.ts";
import { isQuery } from "./query.ts";
import { RegularNames } from "./regular_names.ts";
import { ReplyBudget } from "./reply_budget.ts";
import { RESPONSE_CODES, UNFRAGMENTED_BYTES } from "./reply_writer.ts";
import { type Reply, Responder, type ZoneOptions } from "./responder.ts";
import { TcpClients } from "./tcp_clients.ts";
import { UnknownNames } from "./unknown_names.ts";
import { Zone } from "./zone.ts";
import { ZoneLoader } from "./zone_loader.ts";

/** The maximum UDP reply size for local clients. HAProxy asks for this size, and macOS sends at most 9216 bytes. */
const LOCAL_DATAGRAM_BYTES = 8_192;
/** For this long after startup, an agent that is still waiting to join answers SERVFAIL instead of NXDOMAIN. */
const JOIN_MS = 10_000;
/** Services below this port, such as `chargen`, answer any datagram. Sending them an error would loop forever. */
const CLIENT_PORT_MIN = 1_024;

/** The maximum burst and rate of log lines that clients can cause. */
const LINES_BURST = 5;
const LINES_PER_SECOND = 1 / 30;
/** Limits the queries that wait for the zone. Other datagrams are dropped, and their clients retry. */
const WAITING_MAX = 16_384;
const WAITING_BYTES_MAX = 512;

export interface DnsOptions extends ZoneOptions {
  /** Valid networks, such as `10.0.0.0/8`. An empty list allows all. */
  readonly allowedNetworks: readonly string[];
}

export interface DnsParts {
  readonly serf: Serf;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: MetricsSink;
  /** Returns the current options, which a reload can change. */
  readonly options: () => DnsOptions;
  /** True if the agent will try to join a cluster by itself. */
  readonly expectsMembers: boolean;
  /** The maximum number of TCP connections. */
  readonly socketsMax: number;
}

export class DnsCounters {
  /** Replies, by the name of their response code. */
  readonly replies = new Map<string, number>(Object.keys(RESPONSE_CODES).map((code) => [code, 0]));
  truncated = 0;
  /** Replies that were truncated because of the rate limit. */
  rateLimited = 0;
  /** Datagrams and connections that got no reply, by the reason. */
  readonly dropped = { network: 0, malformed: 0, over_limit: 0 };
}

export class DnsServer {
  readonly counters: DnsCounters = new DnsCounters();
  readonly unknownNames: UnknownNames;
  readonly regularNames: RegularNames;
  readonly #sockets: ServiceSockets;
  readonly #options: () => DnsOptions;
  readonly #zone: Zone;
  readonly #loader: ZoneLoader;
  readonly #responder: Responder;
  readonly #budget: ReplyBudget;
  readonly #clients: TcpClients;
  readonly #lines: LogLimiter;
  readonly #queries: Metric;
  /** The allowed networks, and the texts from which they were parsed. */
  #allowed: { texts?: readonly string[]; networks: readonly IpNetwork[] } = { networks: [] };
  #isClosed = false;

  /** Starts to answer. @param sockets are closed by {@linkcode close}. */
  constructor(sockets: ServiceSockets, parts: DnsParts) {
    const { clock } = parts;
    const joinEndMs = parts.expectsMembers ? clock.nowMs() + JOIN_MS : -Infinity;
    this.unknownNames = new UnknownNames(clock);
    this.regularNames = new RegularNames(clock);
    this.#sockets = sockets;
    this.#options = parts.options;
    this.#zone = new Zone(parts.serf, parts.random);
    this.#loader = new ZoneLoader(this.#zone, clock);
    this.#responder = new Responder(this.#zone, () => this.#zone.isAlone && clock.nowMs() < joinEndMs);
    this.#budget = new ReplyBudget(clock);
    this.#lines = new LogLimiter(clock, parts.logger, LINES_BURST, LINES_PER_SECOND);
    this.#queries = parts.metrics.named("counter", "agent.dns.query");
    this.#clients = new TcpClients(sockets, clock, parts.socketsMax, {
      admits: (from) => this.#admits(from),
      isLoading: () => this.#loader.waitingCount > 0,
      loading: () =>
        this.#loader.tryLoad() ? undefined : new Promise((resolve) => this.#loader.wait(resolve)),
      answer: (request) => this.#count(this.#answer(request))?.bytes,
      onOverLimit: () => this.counters.dropped.over_limit++,
      onFault: (error) => this.#lines.log(LogLevel.error, `agent.dns: internal error: ${faultText(error)}`),
    });
    if (!isLoopback(sockets.bound.ip) && parts.options().allowedNetworks.length === 0) {
      this.#warn(
        `Any host that can reach ${sockets.bound} can look up members and tags. Set allowed_networks`,
      );
    }
    void this.#clients.run();
    sockets.datagrams.start({ onPacket: (from, request) => this.#onDatagram(from, request) });
  }

  /** Idempotent. */
  close(): void {
    this.#isClosed = true;
    this.#sockets.datagrams.close();
    this.#clients.close();
    this.#loader.close();
  }

  #onDatagram(from: Address, request: Uint8Array): void {
    const isLocal = this.#isLocal(from);
    if (this.#isClosed || !isLocal && !this.#admits(from)) return;
    if (!this.#loader.tryLoad()) return this.#holdBack(from, request);
    // Once over budget, a reply may not be longer than its query. Truncation makes a real client retry over TCP.
    const isLimited = !isLocal && !this.#budget.has(from.ip);
    const otherBytes = isLimited ? Math.min(request.length, UNFRAGMENTED_BYTES) : UNFRAGMENTED_BYTES;
    const answer = this.#answer(request, isLocal ? LOCAL_DATAGRAM_BYTES : otherBytes);
    const mayLoop = from.port < CLIENT_PORT_MIN && (answer?.code === "FORMERR" || answer?.code === "NOTIMP");
    const reply = this.#count(mayLoop ? undefined : answer);
    if (reply === undefined) return;
    if (!isLocal) this.#budget.take(from.ip, reply.bytes.length - request.length);
    this.#sockets.datagrams.send(from, reply.bytes);
    if (!isLimited || !reply.isTruncated) return;
    this.counters.rateLimited++;
    this.#warn(
      `Replies to ${from.host} over UDP exceed the rate limit. Truncating them to make the client retry over TCP`,
    );
  }

  #holdBack(from: Address, request: Uint8Array): void {
    if (this.#loader.waitingCount >= WAITING_MAX || request.length > WAITING_BYTES_MAX) {
      this.counters.dropped.over_limit++;
      return;
    }
    const copy = Uint8Array.from(request);
    this.#loader.wait(() => this.#onDatagram(from, copy));
  }

  /** @returns undefined if `request` is not a query. */
  #answer(request: Uint8Array, datagramBytesMax?: number): Reply | undefined {
    if (!isQuery(request)) return undefined;
    const options = this.#options();
    const reply = this.#responder.answer(request, options, datagramBytesMax);
    if (reply.code === "NXDOMAIN") this.unknownNames.add(reply.name, options.dnsDomain);
    this.regularNames.add(reply.name, reply.code === "NOERROR");
    const { leftOut } = this.#zone;
    if (leftOut > 0) {
      this.#warn(`The members have too many tags: ${leftOut} members are missing from DNS answers`);
    }
    return reply;
  }

  #count(reply: Reply | undefined): Reply | undefined {
    const { counters } = this;
    if (reply === undefined) counters.dropped.malformed++;
    else {
      this.#queries.record(1);
      counters.replies.set(reply.code, counters.replies.get(reply.code)! + 1);
      if (reply.isTruncated) counters.truncated++;
    }
    return reply;
  }

  /** A reply to one of these addresses never leaves this host, even if the query was forged. */
  #isLocal({ ip, host }: Address): boolean {
    return isLoopback(ip) || host === this.#sockets.bound.host;
  }

  #admits(from: Address): boolean {
    const texts = this.#options().allowedNetworks;
    if (texts !== this.#allowed.texts) {
      this.#allowed = { texts, networks: texts.map((text) => parseNetwork(text)!) };
    }
    if (texts.length === 0 || isInNetworks(this.#allowed.networks, from.ip) || this.#isLocal(from)) {
      return true;
    }
    this.counters.dropped.network++;
    this.#warn(`Query refused: ${from.host} is not in allowed_networks`);
    return false;
  }

  #warn(text: string): void {
    this.#lines.log(LogLevel.warn, `agent.dns: ${text}`);
  }
}
