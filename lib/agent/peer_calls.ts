/** Requests between members, as JSON over TCP. See protocol.md D.15. */
import type { Clock } from "../base/ports.ts";
import { repair, type Schema } from "../base/schema.ts";
import { TimeShare } from "../base/time_share.ts";
import { hasExtension } from "../serf/extension.ts";
import type { Serf } from "../serf/serf.ts";
import { encodeText } from "../wire/text.ts";
import { parseJson } from "./diagnosis/report_exchange.ts";
import { waitAtMost } from "../support/timing.ts";

/** A member without an answer after this time counts as silent. */
const ANSWER_MS = 5_000;
/** The maximum share of the time that answers take. Above it, requests get none, and their senders ask again. */
const TIME_SHARE = 0.25;
const BURST_MS = 200;
/** Enough for a list of all retained entries, and for a payload in base64. */
const LIMITS = { entries: 2_048, textLength: 16_384 };

/** A kind of request. A member that does not serve it replies with the defaults of `reply`. */
export interface PeerCall<Request, Reply> {
  readonly kind: string;
  readonly request: Schema<Request>;
  readonly reply: Schema<Reply>;
}

export class PeerCalls {
  readonly #serf: Serf;
  readonly #clock: Clock;
  readonly #time: TimeShare;
  readonly #servers = new Map<unknown, (request: unknown) => unknown>();

  constructor(serf: Serf, clock: Clock) {
    this.#serf = serf;
    this.#clock = clock;
    this.#time = new TimeShare(clock, TIME_SHARE, BURST_MS);
    serf.extension.onRequest = (bytes) =>
      this.#time.waitMs > 0 ? null : this.#time.spend(() => this.#answer(bytes));
  }

  serve<Request, Reply>(call: PeerCall<Request, Reply>, answer: (request: Request) => Reply): void {
    this.#servers.set(call.kind, (request) => answer(repair(call.request, request, LIMITS)));
  }

  /** @param name can be that of this member. @returns undefined without an answer. */
  async ask<Request, Reply>(
    name: string,
    call: PeerCall<Request, Reply>,
    request: Request,
  ): Promise<Reply | undefined> {
    const serf = this.#serf;
    const member = serf.member(name);
    if (member === undefined || !hasExtension(member) || serf.state === "shutdown") return undefined;
    const bytes = encodeText(JSON.stringify({ to: name, kind: call.kind, request }));
    let reply: unknown;
    const answered = new Promise<void>((resolve) => {
      const done = (answer?: Uint8Array | null) => resolve(void (reply = answer && parseJson(answer)));
      if (name === serf.localMember().name) done(this.#answer(bytes));
      else serf.extension.ask(member, bytes, done);
    });
    await waitAtMost(this.#clock, answered, ANSWER_MS);
    return reply ? repair(call.reply, reply, LIMITS) : undefined;
  }

  /** Another agent can have taken the address of the member that is meant. */
  #answer(bytes: Uint8Array): Uint8Array | null {
    const { to, kind, request } = Object(parseJson(bytes));
    if (to !== this.#serf.localMember().name) return null;
    return encodeText(JSON.stringify(this.#servers.get(kind)?.(request) ?? {}));
  }
}
