/** Creates, logs and emits member events: join, leave, failure, update and reap. */
import { type MetricsSink, NO_METRICS } from "../../base/metrics.ts";
import type { MemberEvent, MemberEventType } from "./member.ts";
import type { MemberLog } from "./member_log.ts";
import type { MemberRecord } from "./member_table.ts";

/**
 * Emits member events and logs them in HashiCorp's format (interfaces.md 7). All events except reaps and forced leaves
 * are also counted in the metrics.
 */
export class MemberEventSource {
  readonly #log: MemberLog;
  readonly #onEvent: (event: MemberEvent) => void;
  readonly #metrics: MetricsSink;

  /** @param onEvent the listener in `Serf`'s constructor. It must not modify Serf's state during the call. */
  constructor(log: MemberLog, onEvent: (event: MemberEvent) => void, metrics: MetricsSink = NO_METRICS) {
    this.#metrics = metrics;
    this.#log = log;
    this.#onEvent = onEvent;
  }

  /** Reports that a member joined or came back. @param hasFlapped true if the member recently failed. */
  joined(member: MemberRecord, hasFlapped: boolean): void {
    if (hasFlapped) this.#metrics.counter("serf.member.flap", 1);
    this.#metrics.counter("serf.member.join", 1);
    this.#emit("member-join", member, "EventMemberJoin", member.address.host);
  }

  /**
   * Reports that a member left.
   * @param forced true if the status changed from `failed` to `left`, usually because of `serf force-leave`.
   */
  left(member: MemberRecord, forced: boolean): void {
    if (!forced) this.#metrics.counter("serf.member.left", 1);
    const kind = forced ? "EventMemberLeave (forced)" : "EventMemberLeave";
    this.#emit("member-leave", member, kind, member.address.host);
  }

  failed(member: MemberRecord): void {
    this.#metrics.counter("serf.member.failed", 1);
    this.#emit("member-failed", member, "EventMemberFailed", member.address.host);
  }

  /** Reports that a member's tags changed. Its address and versions may have changed too. */
  updated(member: MemberRecord): void {
    this.#metrics.counter("serf.member.update", 1);
    this.#emit("member-update", member, "EventMemberUpdate");
  }

  /** Reports that a member was erased. @param forced true if an operator requested this. */
  reaped(member: MemberRecord, forced: boolean): void {
    if (forced) this.#emit("member-reap", member, "EventMemberReap (forced)", member.address.host);
    else this.#emit("member-reap", member, "EventMemberReap");
  }

  #emit(type: MemberEventType, member: MemberRecord, kind: string, host?: string): void {
    this.#log.log(kind, member.name, host);
    this.#onEvent({ type, members: [member] });
  }
}
