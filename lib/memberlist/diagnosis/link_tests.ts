/**
 * Measures the links to members on demand, with pings of several sizes over UDP, and over TCP. See protocol.md C.15.
 *
 * ```
 * 0 ms           sends a small UDP ping, and a ping over TCP
 * first answer   sends the largest UDP ping
 * 500 ms         repeats the pings that got no ack. After the first answer, also sends UDP pings of medium sizes
 * 1000 ms        the same again
 * 1500 ms        the result, after additional time for TCP on a slow network. It comes earlier if the largest UDP ping
 *                and a ping over TCP were acknowledged
 * ```
 * If the member has answered this agent before the test, UDP pings of all sizes are sent at 0 ms. A member that never
 * answers gets only small pings. So a forged member with the address of another host causes little traffic to this
 * host.
 *
 * The acks change neither the health score nor the network coordinates.
 */
import { Timer } from "../../base/timer_heap.ts";
import type { LinkTest } from "../../report/report.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { encodePing, pingFrom } from "../messages/messages.ts";
import type { AckSink } from "../state/ack_registry.ts";
import type { Network } from "../network/network.ts";
import { isLate } from "../ping/lateness.ts";
import { pingOverTcp, type PingTarget } from "../ping/stream_ping.ts";

/**
 * The maximum number of members that are tested at the same time: 32 for a diagnosis that this agent runs, and 32 that
 * other agents request.
 */
const TESTS_MAX = 64;
const ROUNDS = 3;
const ROUND_MS = 500;
/**
 * The sizes of the padded pings in bytes. A ping without padding and a ping of `packetBytesMax` bytes are sent too. The
 * size limits of tunnels and provider networks are between these sizes.
 */
const PADDED_BYTES = [576, 1000, 1200, 1300];
/** The number of bytes before the padding: 4 for the key `Pad`, and 3 for the type and the length of the padding. */
const PAD_HEADER_BYTES = 7;
/** The minimum size of the padding in bytes. Shorter padding can have a header of fewer than PAD_HEADER_BYTES bytes. */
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

  /** If a test of `node` is already running, `done` gets its result. @param slackMs more time for each ping over TCP. */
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

  /** Ends all tests. Their callbacks are not called. */
  stop(): void {
    for (const test of this.#running.values()) test.stop();
    this.#running.clear();
  }
}

class RunningTest {
  /** Called with the result of the test. */
  readonly listeners: LinkTestEnd[] = [];
  readonly #parts: Network;
  readonly #node: PingTarget;
  readonly #slackMs: number;
  readonly #onEnd: () => void;
  readonly #timer = new Timer(() => this.#onTimer());
  /** The bytes that make a ping longer. They are random, so that compression cannot make the ping shorter. */
  readonly #padding: Uint8Array;
  /** The sequence numbers of all UDP pings that were sent. */
  readonly #seqNos: number[] = [];
  #rounds = 0;
  #hasTimedOut = false;
  #hasEnded = false;
  /** True if the node has answered this agent before, or has answered this test over UDP or TCP. */
  #hasAnswered: boolean;
  #udpMs = Infinity;
  #udpBytes = 0;
  #udpBytesMax = 0;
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
   * Pings over a new connection in each round. The previous connection can be slow: if a handshake packet is lost, the
   * operating system repeats it only after a second.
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

  /** Later pings have less time. If one has not even connected, an earlier one knows more, such as a refusal. */
  #onTcpError(message: string): void {
    if (this.#tcpError === "" || !/^dial .*timeout$/.test(message)) this.#tcpError = message;
  }

  /**
   * Sends a ping with padding, so that the datagram has `bytes` bytes. A ping that needs less than PAD_BYTES_MIN bytes
   * of padding is sent without padding.
   */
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

  /** Sends the largest UDP ping after the first answer of the node. */
  #onAnswer(): void {
    if (this.#hasAnswered || this.#hasEnded) return;
    this.#hasAnswered = true;
    this.#ping(this.#parts.engine.options.packetBytesMax);
  }

  #onTimer(): void {
    const { clock } = this.#parts.engine;
    if (this.#rounds < ROUNDS) this.sendRound();
    // After a pause of this process, acks can still be unread in the socket. So wait longer.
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
   * Ends the test if the largest UDP ping and a ping over TCP were acknowledged. After the last round, ends the test
   * as soon as all pings over TCP have ended.
   */
  #endIfComplete(): void {
    const isAnswered = this.#isUdpDone && this.#tcpMs !== undefined;
    const isOver = this.#hasTimedOut && this.#tcpPings === 0;
    if (this.#hasEnded || !isAnswered && !isOver) return;
    const { clock } = this.#parts.engine;
    const test: LinkTest = {
      to: this.#node.name,
      address: this.#node.address.toString(),
      atMs: clock.wallMs(),
      ...(this.#udpBytes > 0 && { udpMs: this.#udpMs }),
      udpBytes: this.#udpBytes,
      udpBytesMax: this.#udpBytesMax,
      ...(this.#tcpMs !== undefined && { tcpMs: this.#tcpMs }),
      tcpError: this.#tcpMs === undefined ? this.#tcpError : "",
    };
    const listeners = this.listeners.slice();
    this.stop();
    this.#onEnd();
    for (const done of listeners) done(test);
  }
}
