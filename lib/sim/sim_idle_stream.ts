/** A simulated connection that stays open after a request and its reply. */
import { assert } from "../base/assert.ts";
import type { ExchangeStream, IdleStream, IdleStreamSink } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { LinkConditions, ResetEnds } from "./faults.ts";
import type { SimHost } from "./sim_host.ts";
import type { OpenConnection, SimProcess } from "./sim_process.ts";
import { SimSegment, type StreamWorld } from "./sim_segment.ts";

const RESEND_MS = 200;
/** How long Linux keeps retransmitting the last segment of a closed connection. */
const LINGER_MS = 100_000;

/**
 * How one end of a connection was closed: deliberately, after sending a final byte (`goodbye`), or without that byte
 * (`closed`).
 */
type Ending = "goodbye" | "closed";

/**
 * One end of a simulated connection. It closes after the reply, unless the core has called {@linkcode keepOpen}. An idle end
 * closes when the core closes it or the process ends. The other end is then notified.
 *
 * A blocked process is notified when it runs again. A notification that is lost at random is sent again. After a
 * firewall has deleted the connection from its table, an end is notified only if the firewall sends it a TCP reset.
 */
export class SimStreamEnd implements ExchangeStream, IdleStream, OpenConnection {
  readonly #world: StreamWorld;
  readonly #host: SimHost;
  readonly #process: SimProcess;
  readonly #notifyTimer = new Timer(() => this.#notify());
  #far!: SimStreamEnd;
  #sink: IdleStreamSink | undefined = undefined;
  #isOpen = true;
  #isForgotten = false;
  /** How the other end was closed; undefined until this end is notified. */
  #farEnding: Ending | undefined = undefined;

  private constructor(world: StreamWorld, host: SimHost, process: SimProcess) {
    this.#world = world;
    this.#host = host;
    this.#process = process;
  }

  /** Creates the two ends of a connection between processes on two hosts. */
  static pair(
    world: StreamWorld,
    hosts: readonly [SimHost, SimHost],
    processes: readonly [SimProcess, SimProcess],
  ): [SimStreamEnd, SimStreamEnd] {
    const a = new SimStreamEnd(world, hosts[0], processes[0]);
    const b = new SimStreamEnd(world, hosts[1], processes[1]);
    a.#far = b;
    b.#far = a;
    return [a, b];
  }

  keepOpen(sink: IdleStreamSink): IdleStream {
    assert(
      this.#isOpen && this.#sink === undefined,
      "a stream is kept open once, during the call that passed it",
    );
    this.#world.counters.streamsKeptOpen++;
    this.#sink = sink;
    this.#process.connections.add(this);
    if (this.#farEnding !== undefined) this.#process.arm(this.#notifyTimer, 0);
    const { idleLimitMs } = this.#conditions;
    if (idleLimitMs < Infinity) this.#world.clock.arm(new Timer(() => this.#onIdle()), idleLimitMs);
    return this;
  }

  close(): void {
    this.#close("goodbye");
  }

  drop(): void {
    this.#close("closed");
  }

  /**
   * Closes this end if the core has not called {@linkcode keepOpen}. Must be called after the core has received the request
   * or the reply.
   * @param isSeen true if the other end is notified together with the reply; false if it is notified later.
   */
  release(isSeen = false): void {
    if (this.#sink !== undefined || !this.#isOpen) return;
    if (isSeen) this.#far.#farEnding = "closed";
    this.#close("closed");
  }

  forget(resets: ResetEnds): void {
    if (!this.#isOpen || this.#isForgotten) return;
    this.#world.counters.streamsForgotten++;
    this.#isForgotten = true;
    this.#far.#isForgotten = true;
    if (resets !== "none") this.#far.#send("closed", 0);
    if (resets === "both") this.#send("closed", 0);
  }

  get #conditions(): LinkConditions {
    return this.#world.faults.conditions(this.#host.index, this.#far.#host.index);
  }

  /** Deletes the connection from the firewall's table, if the link still has a time limit for idle connections. */
  #onIdle(): void {
    const { idleLimitMs, idleResets } = this.#conditions;
    if (idleLimitMs < Infinity) this.forget(idleResets);
  }

  #close(ending: Ending): void {
    if (!this.#isOpen) return;
    this.#end();
    if (!this.#isForgotten) this.#send(ending, LINGER_MS);
  }

  /** Notifies the other end that this end has closed. */
  #send(ending: Ending, resentForMs: number): void {
    const far = this.#far;
    if (!far.#isOpen || far.#farEnding !== undefined) return;
    const segment = new SimSegment(this.#world, () => far.#onFarEnd(ending), () => {});
    segment.send({
      from: this.#host,
      to: far.#host,
      sender: ending === "goodbye" ? this.#process : undefined,
      handler: far.#process,
      giveUpAtMs: this.#world.clock.nowMs() + resentForMs,
    }, RESEND_MS);
  }

  #onFarEnd(ending: Ending): void {
    this.#farEnding = ending;
    if (this.#sink !== undefined) this.#notify();
  }

  #notify(): void {
    const sink = this.#sink;
    if (sink === undefined) return;
    const { clock, counters, trace } = this.#world;
    const isGoodbye = this.#farEnding === "goodbye";
    counters.streamsEnded++;
    if (trace !== undefined) {
      trace.text(isGoodbye ? "goodbye" : "end");
      trace.arrival(clock.nowMs(), this.#far.#host, this.#host);
    }
    this.#end();
    sink.onEnd(isGoodbye);
  }

  #end(): void {
    this.#isOpen = false;
    this.#sink = undefined;
    this.#process.connections.delete(this);
  }
}
