/**
 * The thread that forwards the packets of a simulated network. The test sets the faults of each link, and the thread
 * delays or drops packets accordingly. The thread waits in the system call `poll`, because the event loop of the
 * runtime would add its own delay to each packet.
 *
 * The last byte of a host's address is the number of the host plus 1.
 */
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { Timer, TimerHeap } from "../../../lib/base/timer_heap.ts";
import { type Libc, openLibc } from "./libc.ts";
import { LinkTable } from "./link_table.ts";

/** The message that starts the packet switch. */
export interface SwitchOrder {
  readonly hosts: number;
  readonly memory: SharedArrayBuffer;
  /** The file descriptors of the hosts' network interfaces. The packet switch does not close them. */
  readonly files: readonly number[];
  readonly seed: number;
}

const POLLIN = 1;
/** Size of `struct pollfd`, which has a file descriptor, the requested events and the returned events. */
const POLL_BYTES = 8;
const PACKET_BYTES_MAX = 65_536;
/** The thread waits in `poll` for at most this time. Then it checks whether {@linkcode LinkTable.stop} was called. */
const WAIT_MS_MAX = 50;
/** Offsets of the last byte of the source address and of the destination address in an IPv4 header. */
const SOURCE_END = 15;
const DESTINATION_END = 19;

class PacketSwitch {
  readonly #libc: Libc;
  readonly #table: LinkTable;
  readonly #files: readonly number[];
  readonly #random: SeededRandom;
  /** The timers of delayed packets. Each timer is removed when its packet is sent. */
  readonly #late = new TimerHeap();
  readonly #polled: DataView<ArrayBuffer>;
  readonly #packet = new Uint8Array(PACKET_BYTES_MAX);
  /** For each link, the latest time at which a delayed packet will be sent. Each direction is a separate link. */
  readonly #lastDueMs: Float64Array;

  constructor(libc: Libc, order: SwitchOrder) {
    this.#libc = libc;
    this.#table = new LinkTable(order.hosts, order.memory);
    this.#files = order.files;
    this.#random = new SeededRandom(order.seed, "switch");
    this.#lastDueMs = new Float64Array(order.hosts * order.hosts);
    this.#polled = new DataView(new ArrayBuffer(POLL_BYTES * order.files.length));
    order.files.forEach((file, i) => {
      this.#polled.setInt32(POLL_BYTES * i, file, true);
      this.#polled.setInt16(POLL_BYTES * i + 4, POLLIN, true);
    });
  }

  /** Forwards packets until {@linkcode LinkTable.stop} is called. */
  run(): void {
    while (!this.#table.isStopped) {
      this.#libc.symbols.poll(this.#polled.buffer, BigInt(this.#files.length), this.#waitMs());
      for (let host = 0; host < this.#files.length; host++) {
        if (this.#polled.getInt16(POLL_BYTES * host + 6, true) !== 0) this.#drain(host);
      }
      const nowMs = performance.now();
      for (let due = this.#late.popDue(nowMs); due !== undefined; due = this.#late.popDue(nowMs)) {
        due.onTimer();
      }
    }
  }

  #waitMs(): number {
    const next = this.#late.peek();
    if (next === undefined) return WAIT_MS_MAX;
    return Math.min(WAIT_MS_MAX, Math.max(0, Math.ceil(next.deadlineMs - performance.now())));
  }

  #drain(from: number): void {
    for (;;) {
      const length = Number(
        this.#libc.symbols.read(this.#files[from]!, this.#packet, BigInt(PACKET_BYTES_MAX)),
      );
      if (length <= 0) return;
      this.#onPacket(from, this.#packet.subarray(0, length));
    }
  }

  /** Forwards, delays or drops a packet. @param packet is valid only during the call. */
  #onPacket(from: number, packet: Uint8Array<ArrayBuffer>): void {
    const isIpv4 = packet[0]! >> 4 === 4;
    const to = packet[DESTINATION_END]! - 1;
    // Forward only IPv4 packets from this host to another host of the lab. Drop all other packets.
    if (!isIpv4 || packet[SOURCE_END] !== from + 1 || to < 0 || to >= this.#files.length) return;
    const table = this.#table;
    // Each packet uses three random numbers, even without faults. So a test can change the loss ratio, and the delays
    // stay the same.
    const isLost = this.#random.uniform() < table.condition(from, to, "lossRatio");
    const isTwice = this.#random.uniform() < table.condition(from, to, "duplicateRatio");
    const jitterMs = this.#random.uniform() * table.condition(from, to, "jitterMs");
    if (isLost) return table.count(from, to, "lost");
    table.count(from, to, "forwarded");
    const delayMs = table.condition(from, to, "delayMs") + jitterMs;
    this.#forward(from, to, packet, delayMs);
    if (!isTwice) return;
    table.count(from, to, "duplicated");
    this.#forward(from, to, packet, delayMs);
  }

  #forward(from: number, to: number, packet: Uint8Array<ArrayBuffer>, delayMs: number): void {
    if (delayMs === 0) return this.#write(to, packet);
    this.#table.count(from, to, "delayed");
    const dueMs = performance.now() + delayMs;
    const link = from * this.#table.hosts + to;
    if (dueMs < this.#lastDueMs[link]!) this.#table.count(from, to, "overtaken");
    else this.#lastDueMs[link] = dueMs;
    const kept = packet.slice();
    this.#late.set(new Timer(() => this.#write(to, kept)), dueMs);
  }

  /** Sends a packet to a host. The packet is lost when the host is down or its queue is full, as on a real network. */
  #write(to: number, packet: Uint8Array<ArrayBuffer>): void {
    this.#libc.symbols.write(this.#files[to]!, packet, BigInt(packet.length));
  }
}

function serve(order: SwitchOrder): void {
  const libc = openLibc();
  try {
    new PacketSwitch(libc, order).run();
  } finally {
    libc.close();
  }
}

interface WorkerScope {
  onmessage: ((event: MessageEvent<SwitchOrder>) => void) | null;
  postMessage(said: string): void;
}

const scope = globalThis as unknown as WorkerScope;
if (typeof scope.postMessage === "function") {
  scope.onmessage = ({ data }) => {
    serve(data);
    scope.postMessage("ended");
  };
}
