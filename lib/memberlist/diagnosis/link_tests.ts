/**
 * Tests the network link to a member on demand, using TCP pings and UDP pings of several sizes. See protocol.md C.15.
 *
 * ```
 * when           what the test does
 * 0 ms           sends a small UDP ping and a TCP ping
 * first answer   sends the largest UDP ping
 * 500 ms         resends unanswered pings, and adds medium-sized UDP pings if the member has answered
 * 1000 ms        repeats the previous step
 * 1500 ms        reports the result (on a slow network, the test waits longer for TCP)
 * ```
 * The test finishes early once the largest UDP ping and a TCP ping have both been acknowledged.
 *
 * Large pings are only sent once the member has answered. Otherwise, an attacker could flood an unrelated host by
 * forging a member entry. If the member already answered before this test, all sizes are sent at 0 ms.
 *
 * The acks do not affect the health score or the network coordinates.
 */
import type { Address } from "../../base/address.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { LinkTest } from "../../report/report.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { encodePing, pingFrom } from "../messages/messages.ts";
import type { AckSink } from "../state/ack_registry.ts";
import type { Network } from "../network/network.ts";
import { isLate } from "../ping/lateness.ts";
import { pingOverTcp, type PingTarget } from "../ping/stream_ping.ts";

/** The maximum number of concurrent link tests: 32 started by this agent, plus 32 requested by other agents. */
const TESTS_MAX = 64;
const ROUNDS = 3;
const ROUND_MS = 500;
/**
 * The sizes of the padded test pings, in bytes. They are chosen to detect the packet size limits that are common in
 * tunnels and provider networks. The test also sends an unpadded ping and a ping of `packetBytesMax` bytes.
 */
const PADDED_BYTES = [576, 1000, 1200, 1300];
/** The size of the padding field's header: 4 bytes for the `Pad` key, and 3 for the value's type and length. */
const PAD_HEADER_BYTES = 7;
/** The minimum padding in bytes. Below this size, MessagePack may use a header shorter than PAD_HEADER_BYTES. */
const PAD_BYTES_MIN = 256;

// Only one ping is encoded at a time, so all tests can share the writer.
const writer = new MsgpackWriter(2048);

/** Called with the result of a test, or with undefined if too many tests are running. */
export type LinkTestEnd = (test: LinkTest | undefined) => void;

export class LinkTests {
  readonly #parts: Network;
  /** The running tests, by member name. At most TESTS_MAX entries. */
  readonly #running = new Map<string, RunningTest>();

  constructor(parts: Network) {
    this.#parts = parts;
  }

  /**
   * Tests the link to `node`. If the link is already being tested, `done` receives the result of that test.
   * @param slackMs extra time allowed for each TCP ping.
   */
  begin(node: PingTarget, done: LinkTestEnd, slackMs: number): void {
    const shared = this.#running.get(node.name);
    if (shared !== undefined) shared.listeners.push(done);
    else if (this.#running.size >= TESTS_MAX) done(undefined);
    else {
      const test = new RunningTest(this.#parts, node, slackMs, () => this.#running.delete(node.name));
      this.#running.set(node.name, test);
      test.listeners.push(done);
      test.sendRound();
    }
  }

  /** Call this when the operating system has refused to send a packet. */
  onSendFailed(to: Address, error: string): void {
    for (const test of this.#running.values()) test.onSendFailed(to, error);
  }

  /** Cancels all tests without calling their callbacks. */
  stop(): void {
    for (const test of this.#running.values()) test.stop();
    this.#running.clear();
  }
}

class RunningTest {
  readonly listeners: LinkTestEnd[] = [];
  readonly #parts: Network;
  readonly #node: PingTarget;
  readonly #slackMs: number;
  readonly #onEnd: () => void;
  readonly #timer = new Timer(() => this.#onTimer());
  /** Padding for the pings. The bytes are random so that compression cannot shrink them. */
  readonly #padding: Uint8Array;
  /** The sequence numbers of all UDP pings that were sent. */
  readonly #seqNos: number[] = [];
  #rounds = 0;
  #hasTimedOut = false;
  #hasEnded = false;
  /** True if the node has answered a ping from this agent, either before or during this test. */
  #hasAnswered: boolean;
  #udpMs = Infinity;
  #udpBytes = 0;
  #udpBytesMax = 0;
  #failedSends = 0;
  #udpError = "";
  #tcpPings = 0;
  #tcpMs: number | undefined = undefined;
  #tcpError = "";

  constructor(parts: Network, node: PingTarget, slackMs: number, onEnd: () => void) {
    this.#parts = parts;
    this.#node = node;
    this.#slackMs = slackMs;
    this.#onEnd = onEnd;
    this.#hasAnswered = parts.engine.table.get(node.name)?.hasAnswered === true;
    this.#padding = new Uint8Array(parts.engine.options.packetBytesMax);
    parts.engine.random.fill(this.#padding);
  }

  stop(): void {
    const { clock, acks } = this.#parts.engine;
    this.#hasEnded = true;
    clock.disarm(this.#timer);
    for (const seqNo of this.#seqNos) acks.release(seqNo);
    this.listeners.length = 0;
  }

  onSendFailed(to: Address, error: string): void {
    if (!to.equals(this.#node.address)) return;
    this.#failedSends++;
    this.#udpError = error;
  }

  sendRound(): void {
    const { clock, options: { packetBytesMax } } = this.#parts.engine;
    if (this.#tcpMs === undefined) this.#pingOverTcp((ROUNDS - this.#rounds) * ROUND_MS + this.#slackMs);
    this.#rounds++;
    clock.arm(this.#timer, ROUND_MS);
    if (this.#udpBytes === 0) this.#ping(0);
    if (!this.#hasAnswered) return;
    for (const bytes of PADDED_BYTES) {
      if (bytes > this.#udpBytes && bytes < packetBytesMax) this.#ping(bytes);
    }
    if (!this.#isUdpDone) this.#ping(packetBytesMax);
  }

  /**
   * Sends a TCP ping. Each round uses a new connection because the previous one may be stalled: the operating system
   * waits a second before retransmitting a lost handshake packet.
   */
  #pingOverTcp(timeoutMs: number): void {
    const { clock } = this.#parts.engine;
    const startMs = clock.nowMs();
    this.#tcpPings++;
    pingOverTcp(this.#parts, this.#node, { timeoutMs }, (error) => {
      this.#tcpPings--;
      if (error !== undefined) this.#onTcpError(error.message);
      else {
        this.#tcpMs ??= clock.nowMs() - startMs;
        this.#onAnswer();
      }
      this.#endIfComplete();
    });
  }

  /**
   * Records a TCP error. If a retry times out while connecting, the earlier error is kept because it is more
   * informative. Retries have shorter timeouts, so they can time out simply because the link is slow.
   */
  #onTcpError(message: string): void {
    if (this.#tcpError === "" || !/^dial .*timeout$/.test(message)) this.#tcpError = message;
  }

  /** Sends a UDP ping, padded to a total size of `bytes`. Padding shorter than PAD_BYTES_MIN is omitted. */
  #ping(bytes: number): void {
    const { engine: { acks, clock, local }, sender } = this.#parts;
    const sentMs = clock.nowMs();
    let sentBytes = 0;
    const sink: AckSink = { onAck: () => this.#onAck(clock.nowMs() - sentMs, sentBytes) };
    const ping = pingFrom(local, acks.register(sink), this.#node.name);
    this.#seqNos.push(ping.seqNo);
    encodePing(writer.reset(), ping);
    const padBytes = bytes - sender.overheadBytes - writer.length - PAD_HEADER_BYTES;
    if (padBytes >= PAD_BYTES_MIN) {
      encodePing(writer.reset(), ping, this.#padding.subarray(0, padBytes));
    }
    sentBytes = writer.length + sender.overheadBytes;
    this.#udpBytesMax = Math.max(this.#udpBytesMax, sentBytes);
    sender.sendAlone(this.#node.address, writer.view());
  }

  #onAck(tookMs: number, bytes: number): void {
    this.#udpMs = Math.min(this.#udpMs, tookMs);
    this.#udpBytes = Math.max(this.#udpBytes, bytes);
    this.#onAnswer();
    this.#endIfComplete();
  }

  /** When the node answers for the first time, follows up with a UDP ping of the maximum size. */
  #onAnswer(): void {
    if (this.#hasAnswered || this.#hasEnded) return;
    this.#hasAnswered = true;
    this.#ping(this.#parts.engine.options.packetBytesMax);
  }

  #onTimer(): void {
    const { clock } = this.#parts.engine;
    if (this.#rounds < ROUNDS) this.sendRound();
    // If this process was paused, acks may still be in the socket buffer, so wait longer.
    else if (isLate(clock, this.#timer, ROUND_MS)) clock.arm(this.#timer, ROUND_MS);
    else {
      this.#hasTimedOut = true;
      this.#endIfComplete();
    }
  }

  get #isUdpDone(): boolean {
    return this.#udpBytes > 0 && this.#udpBytes === this.#udpBytesMax;
  }

  /**
   * Finishes the test in either of these cases:
   * - The largest UDP ping and a TCP ping have both been acknowledged.
   * - The last round is over, and no TCP pings are pending.
   */
  #endIfComplete(): void {
    const isAnswered = this.#isUdpDone && this.#tcpMs !== undefined;
    const isOver = this.#hasTimedOut && this.#tcpPings === 0;
    if (this.#hasEnded || !isAnswered && !isOver) return;
    const { clock } = this.#parts.engine;
    // A host that refuses only a few packets, such as the largest ones, is not the reason why no ping was answered.
    const isUnsent = this.#udpBytes === 0 && this.#failedSends >= this.#seqNos.length;
    const test: LinkTest = {
      to: this.#node.name,
      address: this.#node.address.toString(),
      atMs: clock.wallMs(),
      ...(this.#udpBytes > 0 && { udpMs: this.#udpMs }),
      udpBytes: this.#udpBytes,
      udpBytesMax: this.#udpBytesMax,
      ...(isUnsent && { udpError: this.#udpError }),
      ...(this.#tcpMs !== undefined && { tcpMs: this.#tcpMs }),
      tcpError: this.#tcpMs === undefined ? this.#tcpError : "",
    };
    const listeners = this.listeners.slice();
    this.stop();
    this.#onEnd();
    for (const done of listeners) done(test);
  }
}
