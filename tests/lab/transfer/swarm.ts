/** Hosts that run lib/transfer alone, in virtual time, on links of a limited speed. */
import { Address } from "../../../lib/base/address.ts";
import { TransportError } from "../../../lib/base/errors.ts";
import { NO_METRICS } from "../../../lib/base/metrics.ts";
import type { ExchangeSink, ExchangeStream, LateReply } from "../../../lib/base/ports.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { Timer } from "../../../lib/base/timer_heap.ts";
import { type FileSet, PIECE_BYTES, SET_BYTES_DEFAULT } from "../../../lib/transfer/file_set.ts";
import { type Claim, FileSets, type FileSetsOptions } from "../../../lib/transfer/file_sets.ts";
import { SharedPort } from "../../../lib/transfer/shared_port.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { VirtualTime } from "../../../lib/testing/virtual_time.ts";
import { IMMEDIATE_CRYPTO, MemoryDisk } from "./memory_disk.ts";

/** A simulated piece is small, but takes as long on a link as a real one. */
export const SMALL_PIECE_BYTES = 256;
/** The time of one real piece at 100 Mbit/s. */
export const ROUND_MS = PIECE_BYTES * 8 / 100_000;
const LATENCY_MS = 0.5;

export class SwarmHost {
  readonly disk = new MemoryDisk("/files");
  readonly log: string[] = [];
  port = new SharedPort();
  sets!: FileSets;
  /** A host that is down refuses connections. A frozen one accepts them, and never answers. */
  state: "up" | "down" | "frozen" = "down";
  /** Changes the replies of this host on their way. */
  alter: (reply: Uint8Array) => Uint8Array = (reply) => reply;
  /** Its firewall drops the connections of these hosts. */
  drops: (from: SwarmHost) => boolean = () => false;
  /** The time that its link needs for one piece. */
  pieceMs = ROUND_MS;
  sentPieces = 0;
  /** Until then, its link is taken in each direction. */
  upUntilMs = 0;
  downUntilMs = 0;

  constructor(readonly name: string, readonly address: Address) {}
}

export class Swarm {
  readonly clock = new SimClock();
  readonly time = new VirtualTime(this.clock);
  readonly hosts: SwarmHost[];
  readonly random: SeededRandom;
  /** The hosts that a search finds, if they are up. */
  holders: readonly SwarmHost[];
  requests = 0;
  readonly #byName: ReadonlyMap<string, SwarmHost>;
  readonly #byAddress: ReadonlyMap<Address, SwarmHost>;

  constructor(size: number, seed = 1) {
    this.random = new SeededRandom(seed, "swarm");
    this.hosts = Array.from(
      { length: size },
      (_, index) => new SwarmHost(`h${index}`, Address.fromHost(`127.1.${index >> 8}.${index & 255}`, 7946)),
    );
    this.holders = this.hosts.slice(0, 1);
    this.#byName = new Map(this.hosts.map((host) => [host.name, host]));
    this.#byAddress = new Map(this.hosts.map((host) => [host.address, host]));
  }

  async startAll(change: Partial<FileSetsOptions> = {}): Promise<this> {
    for (const host of this.hosts) await this.start(host, [], change);
    return this;
  }

  /** Starts a process on the host. The previous one ends. */
  async start(
    host: SwarmHost,
    kept: readonly FileSet[] = [],
    change: Partial<FileSetsOptions> = {},
  ): Promise<void> {
    this.stop(host);
    host.port = new SharedPort();
    host.state = "up";
    const addressOf = (name: string) => {
      const other = this.#byName.get(name);
      return other === host || other?.state === "down" ? undefined : other?.address;
    };
    host.sets = await FileSets.open({
      clock: this.clock,
      random: this.random,
      crypto: IMMEDIATE_CRYPTO,
      keyring: undefined,
      label: "",
      self: host.name,
      port: host.port,
      disk: host.disk.open(),
      logger: { enabled: () => true, log: (_, text) => host.log.push(text) },
      metrics: NO_METRICS,
      setBytesMax: SET_BYTES_DEFAULT,
      pieceBytes: SMALL_PIECE_BYTES,
      transport: {
        sendPacket: () => false,
        openExchange: (to, ...rest) => this.#exchange(host, this.#byAddress.get(to)!, ...rest),
      },
      addressOf,
      findHolders: () => Promise.resolve(this.holders.map(({ name }) => name)),
      ...change,
    }, { required: kept, spare: [] });
  }

  stop(host: SwarmHost): void {
    if (host.state !== "down") host.sets.close();
    host.state = "down";
  }

  randomBytes(length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    this.random.fill(bytes);
    return bytes;
  }

  async upload({ sets }: SwarmHost, files: Readonly<Record<string, Uint8Array>>): Promise<Claim> {
    const upload = sets.upload();
    try {
      for (const [name, bytes] of Object.entries(files)) await upload.append(name, bytes);
      return sets.claim(await upload.finish(), { isOrigin: true });
    } finally {
      upload.close();
    }
  }

  #exchange(
    from: SwarmHost,
    to: SwarmHost,
    request: Uint8Array,
    timeoutMs: number,
    sink: ExchangeSink,
  ): void {
    this.requests++;
    if (to.state !== "down" && !to.drops(from)) sink.newFrameReader();
    if (to.state === "frozen" || to.drops(from)) {
      return this.#after(timeoutMs, () => sink.onError(new TransportError("timeout", "timeout")));
    }
    this.#after(3 * LATENCY_MS, () => {
      const late = to.port.files?.onRequest(from.address, request) ?? null;
      if (late === null) return sink.onError(new TransportError("refused", "refused"));
      late.create((reply) => this.#reply(to, from, reply, late, sink));
    });
  }

  /** Each direction of a link carries one piece at a time, in the order of their arrival. Other replies take no time. */
  #reply(
    from: SwarmHost,
    to: SwarmHost,
    reply: Uint8Array | null,
    late: LateReply,
    sink: ExchangeSink,
  ): void {
    const nowMs = this.clock.nowMs();
    const isPiece = reply !== null && reply.length >= SMALL_PIECE_BYTES &&
      reply.length < 2 * SMALL_PIECE_BYTES;
    if (isPiece) {
      from.sentPieces++;
      from.upUntilMs = Math.max(from.upUntilMs, nowMs) + from.pieceMs;
      to.downUntilMs = Math.max(to.downUntilMs, nowMs) + to.pieceMs;
    }
    const endMs = isPiece ? Math.max(from.upUntilMs, to.downUntilMs) : nowMs;
    this.#after(endMs - nowMs + LATENCY_MS, () => {
      sink.onReply(
        reply !== null && from.state === "up" ? from.alter(reply.slice()) : null,
        {} as ExchangeStream,
      );
      late.onEnd();
    });
  }

  #after(delayMs: number, work: () => void): void {
    this.clock.arm(new Timer(work), delayMs);
  }
}

export interface SpreadFigures {
  /** The time until the last host has the file, in the time of one piece. */
  readonly rounds: number;
  /** What the origin has sent, in sizes of the file. */
  readonly uploaded: number;
  readonly requestsPerPiece: number;
}

/** Sends one file from one host to `count` others. */
export async function spread(count: number, pieces: number, seed: number): Promise<SpreadFigures> {
  const swarm = await new Swarm(count + 1, seed).startAll();
  const [origin, ...targets] = swarm.hosts;
  const { set } = await swarm.upload(origin!, { app: swarm.randomBytes(pieces * SMALL_PIECE_BYTES) });
  const copies = targets.map(async ({ sets }) => await (await sets.claim(set).copy()).remove());
  await swarm.time.until(Promise.all(copies), 3_600_000);
  return {
    rounds: swarm.clock.nowMs() / ROUND_MS,
    uploaded: origin!.sentPieces / pieces,
    requestsPerPiece: swarm.requests / count / pieces,
  };
}
