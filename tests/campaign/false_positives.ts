/** Finds false positives: reports that a member has failed, although it runs and all others can reach it. */
import { Address } from "../../lib/base/address.ts";
import { AssertionError } from "../../lib/base/assert.ts";
import { Timer } from "../../lib/base/timer_heap.ts";
import type { SerfEvent } from "../../lib/serf/events.ts";
import { MemberStatus } from "../../lib/serf/members/member.ts";
import type { SimCluster } from "../../lib/sim/sim_cluster.ts";
import type { SerfLife } from "../../lib/sim/serf_life.ts";
import type { SimNode } from "../../lib/sim/sim_node.ts";
import type { FaultName } from "./plan.ts";
import type { SnapshotChecker } from "./snapshot_checker.ts";

/** Faults that do not delay running processes, and neither lose nor delay datagrams. */
const HARMLESS: readonly FaultName[] = [
  "duplicate",
  "break",
  "middlebox",
  "firewall",
  "crash",
  "restart",
  "container",
  "outage",
  "power",
  "disk",
  "leave",
  "move",
];

/** Harmless faults that can make a join fail, because it needs TCP. */
const TCP_FAULTS: readonly FaultName[] = ["break", "firewall"];

/** Faults that are harmless only while datagrams pass. Without datagrams, a moved member cannot be found in time. */
const HARMFUL_WITHOUT_UDP: readonly FaultName[] = [...TCP_FAULTS, "move"];

/** A report that comes this soon after a restart can be about the end before it, which the death watch checks for 2.6 s. */
const RESTART_MS = 3_000;
/** A moved member repeats its announcement after this time. See "Address changes" in protocol.md. */
const REPEAT_MS = 5_000;

/** The running members that are checked. "settled" leaves out those that have just restarted. */
type Watched = "none" | "settled" | "all";

/**
 * Checks that no running member is reported as failed:
 *
 * - During the faults, if all of them are harmless. The loss of all datagrams is harmless if members ping over TCP.
 * - After the faults, when all members agree.
 *
 * Leaving members are not checked, because they can end before all others have received their leave message.
 */
export class FalsePositiveChecker {
  readonly #cluster: SimCluster<SerfLife>;
  readonly #snapshots: SnapshotChecker;
  /** The time of the latest restart of each member. */
  readonly #restartsMs = new Map<SimNode<SerfLife>, number>();
  /** The address of each member's current process, and of the process before its latest restart. */
  readonly #addresses: Map<SimNode<SerfLife>, { current: Address; previous?: Address }>;
  #watched: Watched = "none";
  #canJoinsFail = false;
  /** Number of reports that were not false positives. */
  confirmed = 0;

  constructor(cluster: SimCluster<SerfLife>, snapshots: SnapshotChecker) {
    this.#cluster = cluster;
    this.#snapshots = snapshots;
    this.#addresses = new Map(cluster.nodes.map((node) => [node, { current: node.address }]));
  }

  /** Starts the checks for the time of these faults. */
  beginFaults(faults: readonly FaultName[], tcpPings = true): void {
    const hasTcp = tcpPings && !faults.some((fault) => HARMFUL_WITHOUT_UDP.includes(fault));
    const isHarmless = (fault: FaultName) => fault === "tcp-only" ? hasTcp : HARMLESS.includes(fault);
    this.#watched = faults.every(isHarmless) ? "settled" : "none";
    this.#canJoinsFail = faults.some((fault) => TCP_FAULTS.includes(fault));
  }

  onRestart(member: SimNode<SerfLife>): void {
    this.#restartsMs.set(member, this.#cluster.world.clock.nowMs());
    this.#addresses.set(member, { current: member.address, previous: this.#addresses.get(member)!.current });
  }

  /** Starts the checks for the time after the faults, when all members agree. */
  beginAgreement(): void {
    this.#watched = "all";
  }

  /** @throws {AssertionError} when the event reports a false positive. */
  onEvent(observer: SimNode<SerfLife>, event: SerfEvent): void {
    if (event.type !== "member-failed" || this.#watched === "none") return;
    for (const { name, ip, port } of event.members) {
      const subject = this.#cluster.nodes.find((node) => node.name === name);
      const isStaying = subject?.running === true && subject.life.serf.state === "alive";
      const reported = Address.fromBytes(ip, port);
      const hasMoved = isStaying && reported !== undefined && !reported.equals(subject.address);
      const isSettled = isStaying && this.#watched === "settled";
      const isExcused = isSettled &&
        (this.#hasJustRestarted(subject) || hasMoved && this.#isLostElsewhere(subject));
      const missedMove = isSettled && !isExcused && hasMoved && this.#missedMove(observer, subject, reported);
      // An observer that had to wait for the repeated announcement must list the new address at once.
      if (missedMove && !this.#hasJustRestarted(observer)) {
        this.#cluster.world.clock.arm(new Timer(() => checkListed(observer, subject)), 0);
      }
      if (!isStaying || isExcused || missedMove) {
        this.confirmed++;
        continue;
      }
      const log = observer.logger.lines.slice(-8).join("\n");
      throw new AssertionError(`${observer.name} reports that ${name} has failed, although it runs\n${log}`);
    }
  }

  #hasJustRestarted(member: SimNode<SerfLife>): boolean {
    return this.#cluster.world.clock.nowMs() - (this.#restartsMs.get(member) ?? -Infinity) < RESTART_MS;
  }

  /**
   * True if the report is about the member's old address, and is late because the observer restarted during the move.
   * The report is correct: the process at that address did crash.
   */
  #missedMove(observer: SimNode<SerfLife>, member: SimNode<SerfLife>, reported: Address): boolean {
    const { clock } = this.#cluster.world;
    const restartMs = this.#restartsMs.get(observer) ?? -Infinity;
    if (!this.#addresses.get(member)!.previous?.equals(reported)) return false;
    if (restartMs - this.#restartsMs.get(member)! >= RESTART_MS) return false;
    return clock.nowMs() - restartMs < RESTART_MS + REPEAT_MS;
  }

  /**
   * True if a moved member cannot announce its new address: it knows no other member, and cannot join one at an
   * address of its snapshot. This happens, for example, if it crashes before it has written its first snapshot line.
   */
  #isLostElsewhere(member: SimNode<SerfLife>): boolean {
    if (member.life.serf.members().length > 1) return false;
    if (this.#canJoinsFail) return true;
    const others = this.#cluster.running.filter((other) => other !== member);
    const isInUse = (address: Address) => others.some((other) => other.address.equals(address));
    return !this.#snapshots.rejoinAddressesOf(member).some(isInUse);
  }
}

/** @throws {AssertionError} unless `observer` lists `member` as alive at its present address. */
function checkListed(observer: SimNode<SerfLife>, member: SimNode<SerfLife>): void {
  const listed = observer.life.serf.member(member.name);
  const address = listed?.status === MemberStatus.alive
    ? Address.fromBytes(listed.ip, listed.port)
    : undefined;
  if (address?.equals(member.address)) return;
  throw new AssertionError(`${observer.name} has lost ${member.name} after its move, although it runs`);
}
