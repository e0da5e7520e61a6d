/** Delays the requests between members, as a lost SYN does. A late request arrives even if its sender has ended. */
import { Address } from "../../../../lib/base/address.ts";
import { Timer } from "../../../../lib/base/timer_heap.ts";
import type { SimNetwork, SimTransport } from "../../../../lib/sim/sim_network.ts";

/** After the first and the third lost SYN, and after the leader has given up on the host. */
export const DELAYS_MS = [1_000, 6_000, 20_000];

export class LateRequests {
  /** The kinds of request that members have sent. */
  readonly kinds = new Set<string>();
  /** Gets the kind of each request, the last byte of its recipient's address, and its text. */
  delayOf = (_kind: string, _to: number, _text: string): number => 0;
  readonly #network: SimNetwork;
  /** Sends the late requests of the agents that have ended. */
  #courier: SimTransport | undefined;

  constructor(network: SimNetwork) {
    this.#network = network;
  }

  /** Works only without encryption and compression. */
  intercept(transport: SimTransport): void {
    const open = transport.openExchange.bind(transport);
    transport.openExchange = (to, request, timeoutMs, sink) => {
      const text = new TextDecoder().decode(request.subarray(0, 1_024));
      const kind = /"kind":"([\w-]+)","request"/.exec(text)?.[1];
      if (kind !== undefined) this.kinds.add(kind);
      const delayMs = kind === undefined ? 0 : this.delayOf(kind, to.ip.at(-1)!, text);
      if (delayMs === 0) return open(to, request, timeoutMs, sink);
      const bytes = request.slice();
      const send = () => {
        if (transport.process.alive) return open(to, bytes, timeoutMs, sink);
        this.#courier ??= this.#newCourier();
        const deaf = { newFrameReader: () => sink.newFrameReader(), onReply() {}, onError() {} };
        this.#courier.openExchange(to, bytes, timeoutMs, deaf);
      };
      this.#network.clock.arm(new Timer(send), delayMs);
    };
  }

  #newCourier(): SimTransport {
    const courier = this.#network.attach(Address.fromHost("10.1.9.9", 7946));
    courier.start({
      onPacket() {},
      newFrameReader: () => null,
      onExchange: () => null,
      onExchangeFailed() {},
    });
    return courier;
  }
}
