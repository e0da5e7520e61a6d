/** Ends a query before its timeout, when no member can still respond. See protocol.md D.5. */
import type { SerfEngine } from "../engine.ts";
import { MemberStatus } from "../members/member.ts";
import type { MemberRecord } from "../members/member_table.ts";
import type { CollectedQuery, QuerySink } from "./query_collector.ts";

/**
 * A query is for the members that are alive or leaving when it is sent, and that match its filters. The query ends at
 * its timeout, or earlier when each of these members
 *
 * - has responded, or
 * - has sent the message that it will not respond, because it has no handler for the query (HashiCorp's agents never
 *   send this message), or
 * - has failed or left.
 *
 * Responses of other nodes are delivered, but do not end the query.
 *
 * This class receives the calls of `QueryCollector`, and calls the {@linkcode QuerySink} that its constructor receives.
 */
export class QueryEndDetector implements QuerySink {
  readonly #engine: SerfEngine;
  readonly #sink: QuerySink;
  /** The members that can still respond. */
  readonly #awaited = new Set<string>();
  #running: CollectedQuery | undefined = undefined;

  constructor(engine: SerfEngine, sink: QuerySink) {
    this.#engine = engine;
    this.#sink = sink;
  }

  /** Finds the members that should respond to the query. Call this once, after `QueryCollector.begin`. */
  start(
    running: CollectedQuery,
    filterNodes: readonly string[],
    filterTags: ReadonlyMap<string, string>,
  ): void {
    this.#running = running;
    const named = new Set(filterNodes);
    const members = this.#engine.table.all.filter(({ name, status }) =>
      (status === MemberStatus.alive || status === MemberStatus.leaving) &&
      (named.size === 0 || named.has(name))
    );
    for (const { name } of members) this.#awaited.add(name);
    this.#matchTags(members, [...filterTags], 0);
  }

  onAck(from: string): void {
    this.#sink.onAck(from);
  }

  onResponse(from: string, payload: Uint8Array): void {
    this.#sink.onResponse(from, payload);
    if (this.#awaited.delete(from)) this.#endIfOver();
  }

  onDecline(from: string): void {
    if (!this.#awaited.delete(from)) return;
    this.#sink.onDecline?.(from);
    this.#endIfOver();
  }

  onDone(lost?: ReadonlyMap<string, string>): void {
    this.#sink.onDone(lost);
  }

  /** Finds the members that match all tag filters. Applies one filter after the other, beginning at `index`. */
  #matchTags(members: readonly MemberRecord[], filters: readonly [string, string][], index: number): void {
    if (index === filters.length) return this.#onAsked(members.map(({ name }) => name));
    const [tag, expr] = filters[index]!;
    this.#engine.regex.matches(expr, members.map(({ tags }) => tags.get(tag) ?? ""), (matched) => {
      // The regular expression is invalid or takes too much time. The query then ends at its timeout.
      if (matched === undefined) return;
      this.#matchTags(members.filter((_, i) => matched[i]), filters, index + 1);
    });
  }

  #onAsked(names: readonly string[]): void {
    // The query may have ended while the expressions were being matched.
    if (this.#running?.isRunning !== true) return;
    const asked = new Set(names);
    for (const name of this.#awaited) if (!asked.has(name)) this.#awaited.delete(name);
    this.#sink.onAsked?.(names);
    this.#endIfOver();
  }

  #endIfOver(): void {
    if (this.#awaited.size === 0) this.#running?.end();
  }
}
