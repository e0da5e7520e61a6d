/** Sends and handles member-to-member requests, using JSON over TCP. See protocol.md D.15. */
import { fittingCount } from "../base/fitting_count.ts";
import type { Clock } from "../base/ports.ts";
import { repair, type Schema, TEXT, toStored } from "../base/schema.ts";
import { TimeShare } from "../base/time_share.ts";
import { hasExtension } from "../serf/extension.ts";
import type { MemberRecord } from "../serf/members/member_table.ts";
import type { Serf } from "../serf/serf.ts";
import { waitAtMost } from "../support/timing.ts";
import { isSupported, RELEASE } from "../version.ts";
import { decodeJson } from "../wire/json.ts";
import { encodeText } from "../wire/text.ts";

/** A member that does not answer within this time counts as silent. */
const ANSWER_MS = 5_000;
/** The share of the agent's time that may be spent on answers. Excess requests are dropped, and senders retry. */
const TIME_SHARE = 0.25;
const BURST_MS = 200;
/** Enough for a list of all retained entries, and for a payload in base64. */
const LIMITS = { entries: 2_048, textLength: 16_384 };

/** The maximum number of concurrent requests in {@linkcode PeerCalls.askEach}. */
const ASKING_MAX = 64;

type Caller = Pick<Serf, "extension" | "state" | "member" | "localMember">;

/** A request type. */
export interface PeerCall<Request, Reply> {
  readonly kind: string;
  readonly request: Schema<Request>;
  readonly reply: Schema<Reply>;
  /**
   * True if the default values of `reply` are the right answer for a member that does not serve the request, such as a
   * library member. Otherwise, that member counts as not answering, so that it never seems to agree.
   */
  readonly isOptional?: boolean;
}

export class PeerCalls {
  readonly #serf: Caller;
  readonly #clock: Clock;
  readonly #time: TimeShare;
  readonly #servers = new Map<unknown, (request: unknown, version: string) => unknown>();
  readonly #unsupported = new WeakSet<MemberRecord>();

  constructor(serf: Caller, clock: Clock) {
    this.#serf = serf;
    this.#clock = clock;
    this.#time = new TimeShare(clock, TIME_SHARE, BURST_MS);
    serf.extension.onRequest = (bytes) =>
      this.#time.waitMs > 0 ? null : this.#time.spend(() => this.#answer(bytes));
  }

  /**
   * Registers the handler for a request type.
   * @param answer gets a request that conforms to the schema and size limits, and the version of its sender.
   */
  serve<Request, Reply>(
    call: PeerCall<Request, Reply>,
    answer: (request: Request, senderVersion: string) => NoInfer<Reply>,
  ): void {
    this.#servers.set(
      call.kind,
      (request, version) => toStored(call.reply, answer(repair(call.request, request, LIMITS), version)),
    );
  }

  /**
   * Sends one request.
   * @param name the recipient, which may be this member.
   * @returns undefined if there is no answer, or if the member runs an unsupported release.
   */
  async ask<Request, Reply>(
    name: string,
    call: PeerCall<Request, Reply>,
    request: NoInfer<Request>,
    limitMs: number = ANSWER_MS,
  ): Promise<Reply | undefined> {
    const serf = this.#serf;
    const member = serf.member(name);
    if (member === undefined || !hasExtension(member) || serf.state === "shutdown") return undefined;
    const bytes = encodeText(
      JSON.stringify({
        to: name,
        kind: call.kind,
        request: toStored(call.request, request),
        agentVersion: RELEASE,
      }),
    );
    let reply: unknown;
    const answered = new Promise<void>((resolve) => {
      const done = (answer?: Uint8Array | null) => {
        reply = answer && decodeJson(answer);
        resolve();
      };
      if (name === serf.localMember().name) done(this.#answer(bytes));
      else serf.extension.ask(member, bytes, done);
    });
    await waitAtMost(this.#clock, answered, limitMs);
    if (!reply) return undefined;
    const { agentVersion, isNotServed } = Object(reply);
    if (!isSupported(versionIn(agentVersion))) return void this.#unsupported.add(member);
    this.#unsupported.delete(member);
    return call.isOptional || isNotServed !== true ? repair(call.reply, reply, LIMITS) : undefined;
  }

  /** True for HashiCorp's agents, and for a member whose last reply came from an unsupported release. */
  isUnsupported(member: MemberRecord): boolean {
    return !hasExtension(member) || this.#unsupported.has(member);
  }

  /**
   * Asks many members, with limited concurrency.
   * @returns the replies, keyed by member name.
   */
  async askEach<Reply>(
    names: readonly string[],
    ask: (name: string) => Promise<Reply | undefined>,
  ): Promise<Map<string, Reply>> {
    const answers = new Map<string, Reply>();
    const queue = names.values();
    await Promise.all(Array.from({ length: Math.min(ASKING_MAX, names.length) }, async () => {
      for (const name of queue) {
        const answer = await ask(name);
        if (answer !== undefined) answers.set(name, answer);
      }
    }));
    return answers;
  }

  /** Like {@linkcode askEach}, if all members get the same request. */
  askAll<Request, Reply>(
    names: readonly string[],
    call: PeerCall<Request, Reply>,
    request: NoInfer<Request>,
  ): Promise<Map<string, Reply>> {
    return this.askEach(names, (name) => this.ask(name, call, request));
  }

  /** Like {@linkcode askAll}, with {@linkcode askTwice} for each member. */
  askAllTwice<Request, Reply>(
    names: readonly string[],
    call: PeerCall<Request, Reply>,
    request: NoInfer<Request>,
  ): Promise<Map<string, Reply>> {
    return this.askEach(names, (name) => askTwice(() => this.ask(name, call, request)));
  }

  /** Answers only requests addressed to this member by name, because it may have taken over another's address. */
  #answer(bytes: Uint8Array): Uint8Array | null {
    const { to, kind, request, agentVersion } = Object(decodeJson(bytes));
    if (to !== this.#serf.localMember().name) return null;
    const reply = this.#servers.get(kind)?.(request, versionIn(agentVersion)) ?? { isNotServed: true };
    return encodeText(JSON.stringify({ ...reply, agentVersion: RELEASE }));
  }
}

function versionIn(field: unknown): string {
  return repair(TEXT, field, LIMITS);
}

/** Retries an unanswered request once, because a busy member drops some requests. */
export async function askTwice<Reply>(ask: () => Promise<Reply | undefined>): Promise<Reply | undefined> {
  return await ask() ?? await ask();
}

/** Returns as many leading items as fit in `bytes` bytes of a reply, but always at least one. */
export function fitting<T>(items: readonly T[], bytes: number): T[] {
  return items.slice(
    0,
    Math.max(1, fittingCount(items, bytes, (item) => encodeText(JSON.stringify(item)).length)),
  );
}
