/** Sends the segments of a simulated TCP connection. */
import { Timer } from "../base/timer_heap.ts";
import { CutKind, type Faults } from "./faults.ts";
import type { NetworkCounters } from "./network_counters.ts";
import type { SimClock } from "./sim_clock.ts";
import type { SimHost } from "./sim_host.ts";
import type { SimProcess } from "./sim_process.ts";
import type { StreamDice } from "./stream_dice.ts";
import type { TraceHash } from "./trace_hash.ts";

/** The parts of the simulated network that a TCP connection uses. */
export interface StreamWorld {
  readonly clock: SimClock;
  readonly faults: Faults;
  readonly counters: NetworkCounters;
  readonly dice: StreamDice;
  readonly trace: TraceHash | undefined;
}

/** The hosts and processes between which a TCP segment travels. */
export interface SegmentRoute {
  readonly from: SimHost;
  readonly to: SimHost;
  /**
   * The process that sends the segment. The segment waits while this process is muted. Undefined if the segment does
   * not wait for its sender.
   */
  readonly sender?: SimProcess | undefined;
  /**
   * The process that handles the segment. The segment waits until this process can receive it. Undefined if the
   * operating system handles the segment.
   */
  readonly handler?: SimProcess | undefined;
  /** True for the first segment of a connection. */
  readonly isHandshake?: boolean;
  /** The length of the message that it carries. @default {0} */
  readonly bytes?: number | undefined;
  /** Virtual time after which a lost segment is not sent again. */
  readonly giveUpAtMs: number;
}

/**
 * Sends the segments of a TCP connection one at a time. Lost segments are retransmitted with exponential backoff,
 * doubling the delay each time.
 */
export class SimSegment {
  readonly #world: StreamWorld;
  readonly #timer = new Timer(() => this.#onTimer());
  readonly #onArrived: () => void;
  readonly #onGivenUp: () => void;
  #route: SegmentRoute | undefined = undefined;
  #resendMs = 0;
  #inFlight = false;

  /**
   * After each {@linkcode send}, `onArrived` or `onGivenUp` is called once. After {@linkcode cancel}, neither is
   * called.
   */
  constructor(world: StreamWorld, onArrived: () => void, onGivenUp: () => void) {
    this.#world = world;
    this.#onArrived = onArrived;
    this.#onGivenUp = onGivenUp;
  }

  /** Sends the next segment. @param resendMs delay before the first resend. */
  send(route: SegmentRoute, resendMs: number): void {
    this.#route = route;
    this.#resendMs = resendMs;
    this.#attempt(route);
  }

  /** Drops the current segment. If the segment was lost, it is not sent again. */
  cancel(): void {
    this.#world.clock.disarm(this.#timer);
  }

  #attempt({ from, to, sender, isHandshake = false, bytes = 0 }: SegmentRoute): void {
    const { clock, faults, counters, dice } = this.#world;
    const conditions = faults.conditions(from.index, to.index);
    const lost = dice.chance(conditions.lossRatio) || bytes > conditions.messageBytesMax;
    const delayMs = conditions.latencyMs + dice.upTo(conditions.jitterMs);
    const cuts = isHandshake ? CutKind.exchanges | CutKind.handshakes : CutKind.exchanges;
    this.#inFlight = !lost && !faults.isCut(from.index, to.index, cuts);
    if (!this.#inFlight) counters.segmentsLost++;
    clock.arm(this.#timer, (sender?.packetDelayMs ?? 0) + (this.#inFlight ? delayMs : this.#resendMs));
  }

  #onTimer(): void {
    const route = this.#route!;
    const { clock } = this.#world;
    if (!this.#inFlight) {
      if (clock.nowMs() >= route.giveUpAtMs) return this.#onGivenUp();
      this.#resendMs *= 2;
      return this.#attempt(route);
    }
    const { handler } = route;
    if (handler !== undefined && handler.cannotReceive) {
      clock.armAt(this.#timer, handler.receivesAgainMs);
      return;
    }
    this.#onArrived();
    if (handler !== undefined && handler.alive) handler.onHandled();
  }
}
