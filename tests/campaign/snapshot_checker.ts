/** Checks that the snapshot of a node has the state that follows from the node's events. */
import { Address } from "../../lib/base/address.ts";
import { AssertionError } from "../../lib/base/assert.ts";
import type { SerfEvent } from "../../lib/serf/events.ts";
import type { LamportTime } from "../../lib/serf/lamport/lamport_clock.ts";
import { IncomingQuery } from "../../lib/serf/queries/incoming_query.ts";
import { isRecordable, replaySnapshot, type SnapshotState } from "../../lib/serf/snapshot/snapshot_lines.ts";
import type { Serf } from "../../lib/serf/serf.ts";
import type { SerfLife } from "../../lib/sim/serf_life.ts";
import { latestTime } from "./latest_time.ts";
import type { SimNode } from "../../lib/sim/sim_node.ts";
import type { SimDisk, SimStorage } from "../../lib/sim/sim_storage.ts";

/** The expected snapshot of a node since its last start. */
interface Model {
  readonly storage: SimStorage;
  readonly disk: SimDisk;
  /** The addresses in the file when the node started. */
  readonly rejoinAddresses: readonly Address[];
  /** The address of each alive member, by name. Bounded: the names of the run. */
  readonly alive: Map<string, string>;
  /** The names that were in the file at startup, and that no event has mentioned since. */
  readonly unheard: Set<string>;
  /** Lamport time of the newest delivered event. The snapshot's clock can be higher, because it includes the floor. */
  eventTime: LamportTime;
  /**
   * Lamport time of the newest gossiped query that was delivered. The snapshot's clock can be higher, because it also counts
   * queries that were received but not delivered.
   */
  queryTime: LamportTime;
  /** The node's clocks at its most recent check. */
  times: Serf["lamportTimes"] | undefined;
  /** True if the disk has refused a write, and the file has not been rewritten since then. */
  wasBehind: boolean;
  /** Whether the node has begun to leave. The snapshot then records no more members. */
  hasLeft: boolean;
  /** Whether the model has changed since the last comparison. */
  isChanged: boolean;
  compared: Uint8Array | undefined;
  /** The time and the file at the last change of the model. */
  lastChange: { readonly atMs: number; readonly content: Uint8Array } | undefined;
}

/** A line must be in the file after this time, if the process runs. */
const WRITTEN_MS = 600;

/** Calculates the expected state of each snapshot, and compares the files with this state. */
export class SnapshotChecker {
  readonly #rejoinAfterLeave: boolean;
  // Bounded: one per node.
  readonly #models = new Map<SimNode<SerfLife>, Model>();
  /** The names of the members that have left, were forced to leave, or exist only in hostile packets. */
  readonly #departed = new Set<string>();
  #comparisons = 0;
  #recoveries = 0;
  #brokenReads = 0;

  constructor(rejoinAfterLeave: boolean) {
    this.#rejoinAfterLeave = rejoinAfterLeave;
  }

  /** Number of comparisons between a file and its expected state. */
  get comparisons(): number {
    return this.#comparisons;
  }

  /** Number of files that were rewritten after their disk had refused a write. */
  get recoveries(): number {
    return this.#recoveries;
  }

  /** Number of starts with a damaged or incomplete file. */
  get brokenReads(): number {
    return this.#brokenReads;
  }

  /** Records the start of a node with `storage` on `disk`. @returns the Lamport time of user events in the snapshot. */
  begin(node: SimNode<SerfLife>, disk: SimDisk, storage: SimStorage): LamportTime {
    const { state, isClean } = this.#replay(disk);
    if (!isClean) this.#brokenReads++;
    this.#models.set(node, {
      storage,
      disk,
      rejoinAddresses: [...state.alive.values()],
      alive: new Map([...state.alive].map(([name, address]) => [name, address.toString()])),
      unheard: new Set(state.alive.keys()),
      eventTime: state.eventClock,
      queryTime: state.queryClock,
      times: undefined,
      wasBehind: false,
      hasLeft: false,
      isChanged: true,
      compared: undefined,
      lastChange: undefined,
    });
    return state.eventClock;
  }

  /** The addresses that the snapshot of a node had at the node's last start. */
  rejoinAddressesOf(node: SimNode<SerfLife>): readonly Address[] {
    return this.#models.get(node)?.rejoinAddresses ?? [];
  }

  /** Applies an event that the node has delivered. */
  onEvent(node: SimNode<SerfLife>, event: SerfEvent): void {
    const model = this.#models.get(node);
    // A member that joins during the leave is the way back into the cluster.
    if (model === undefined || model.hasLeft && !(this.#rejoinAfterLeave && event.type === "member-join")) {
      return;
    }
    model.isChanged = true;
    model.lastChange = { atMs: node.process.nowMs(), content: model.disk.content };
    if (event.type === "user") model.eventTime = latestTime(model.eventTime, event.lTime);
    else if (event.type === "query") {
      // A direct query does not advance the clock. Its age keeps it from running again after a restart.
      const isDirect = event instanceof IncomingQuery && event.isDirect;
      if (!isDirect) model.queryTime = latestTime(model.queryTime, event.lTime);
    } else {
      for (const { name, ip, port } of event.members) {
        if (!isRecordable(name)) continue;
        model.unheard.delete(name);
        if (event.type === "member-join") {
          const address = Address.fromBytes(ip, port);
          if (address !== undefined) model.alive.set(name, address.toString());
        } else if (event.type !== "member-update") model.alive.delete(name);
      }
    }
  }

  /** Records that someone else may announce this member's leave: an operator, or the hostile packets that forged it. */
  expectLeave(name: string): void {
    this.#departed.add(name);
  }

  /** Records that the node begins to leave. */
  onLeave(node: SimNode<SerfLife>): void {
    this.#departed.add(node.name);
    const model = this.#models.get(node);
    if (model === undefined) return;
    model.hasLeft = true;
    model.lastChange = { atMs: node.process.nowMs(), content: model.disk.content };
    model.isChanged = true;
  }

  /**
   * Compares the file with the expected state. Does nothing while a write is pending, and after a refused write until
   * the file is rewritten.
   *
   * @param isRecovered true if the disk has worked for longer than the snapshot's retry interval. Then the file must
   *   have been rewritten.
   * @throws {AssertionError} with the difference.
   */
  check(node: SimNode<SerfLife>, isRecovered = false): void {
    const model = this.#models.get(node);
    if (model === undefined) return;
    if (node.running) model.times = node.life.serf.lamportTimes;
    if (mayWait(node, model)) return;
    if (model.disk.isBehind && !isRecovered) return void (model.wasBehind = true);
    if (model.wasBehind) this.#recoveries++;
    model.wasBehind = false;
    if (!model.isChanged && model.disk.content === model.compared) return;
    model.isChanged = false;
    model.compared = model.disk.content;
    this.#comparisons++;
    const { state } = this.#replay(model.disk);
    // There is no event when a node learns that a member from before its restart has left.
    for (const name of model.unheard.intersection(this.#departed)) {
      if (!state.alive.has(name)) model.alive.delete(name);
    }
    const isForgotten = model.hasLeft && !this.#rejoinAfterLeave;
    this.#compare(node, "alive", textOf(isForgotten ? [] : model.alive), textOf(state.alive));
    const eventTime = isForgotten ? 0n : model.eventTime;
    if (state.eventClock < eventTime || state.eventClock >= (model.times?.event ?? eventTime + 1n)) {
      this.#compare(node, "event-clock", String(eventTime), String(state.eventClock));
    }
    if (!isForgotten) this.#compareClocks(node, model, state);
  }

  /**
   * The clocks in the file can be behind the node's clocks, because they are written later. The query clock is never
   * behind the newest gossiped query. The member clock must be exact after the end of the node.
   */
  #compareClocks(node: SimNode<SerfLife>, model: Model, { clock, queryClock }: SnapshotState): void {
    const { times, queryTime } = model;
    if (times === undefined) return;
    const isEnded = !node.running && !model.hasLeft;
    const isWrong = isEnded ? clock !== times.member - 1n : clock >= times.member;
    if (isWrong) this.#compare(node, "clock", `${times.member - 1n}`, `${clock}`);
    if (queryClock >= queryTime && queryClock < times.query) return;
    this.#compare(node, "query-clock", `${queryTime} to ${times.query - 1n}`, `${queryClock}`);
  }

  #replay(disk: SimDisk) {
    const context = { rejoinAfterLeave: this.#rejoinAfterLeave, warn: () => {}, onLeave: () => {} };
    return replaySnapshot(disk.content, context);
  }

  #compare(node: SimNode<SerfLife>, what: string, expected: string, found: string): void {
    if (expected === found) return;
    throw new AssertionError(
      `${node.name} at ${node.process.nowMs()} ms: its snapshot has ${what}: ${found}, not ${expected}`,
    );
  }
}

/** True if lines can still wait in the node's memory. Each write takes all lines that wait. */
function mayWait({ process }: SimNode<SerfLife>, { lastChange, disk, storage }: Model): boolean {
  if (storage.isClosed || lastChange?.content !== disk.content) return false;
  return !process.alive || process.nowMs() < Math.max(lastChange.atMs, process.receivesAgainMs) + WRITTEN_MS;
}

function textOf(alive: Iterable<readonly [name: string, address: unknown]>): string {
  return Array.from(alive, ([name, address]) => `${name} ${address}`).sort().join(", ");
}
