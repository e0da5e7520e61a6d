/** Stands in front of the gossip port of an agent, and holds up its large replies. So a transfer lasts as long as a test needs. */

/** Each message of the cluster is shorter, except for a piece of a file. */
const SMALL_BYTES = 100_000;
const GOSSIP_PORT = 7946;
const RELAY_PORT = 7947;

export class HoldingRelay {
  /** True once it holds up a reply. */
  isHolding = false;
  readonly #released = Promise.withResolvers<void>();
  readonly #streams: Deno.TcpListener;
  readonly #packets: Deno.DatagramConn;

  constructor(readonly hostname: string) {
    this.#streams = Deno.listen({ hostname, port: RELAY_PORT });
    this.#packets = Deno.listenDatagram({ hostname, port: RELAY_PORT, transport: "udp" });
    // Both loops end with an error when their socket is closed.
    this.#acceptStreams().catch(() => {});
    this.#passPackets().catch(() => {});
  }

  /** What the agent must advertise. */
  get address(): string {
    return `${this.hostname}:${RELAY_PORT}`;
  }

  release(): void {
    this.#released.resolve();
  }

  [Symbol.dispose](): void {
    this.release();
    this.#streams.close();
    this.#packets.close();
  }

  async #passPackets(): Promise<void> {
    const agent = { hostname: this.hostname, port: GOSSIP_PORT, transport: "udp" } as const;
    for await (const [bytes] of this.#packets) await this.#packets.send(bytes, agent);
  }

  async #acceptStreams(): Promise<void> {
    for await (const client of this.#streams) this.#passStream(client).catch(() => client.close());
  }

  async #passStream(client: Deno.TcpConn): Promise<void> {
    const agent = await Deno.connect({ hostname: this.hostname, port: GOSSIP_PORT });
    let sentBytes = 0;
    const gate = new TransformStream({
      transform: async (chunk, controller) => {
        sentBytes += chunk.length;
        this.isHolding ||= sentBytes > SMALL_BYTES;
        if (sentBytes > SMALL_BYTES) await this.#released.promise;
        controller.enqueue(chunk);
      },
    });
    await Promise.allSettled([
      client.readable.pipeTo(agent.writable),
      agent.readable.pipeThrough(gate).pipeTo(client.writable),
    ]);
  }
}
