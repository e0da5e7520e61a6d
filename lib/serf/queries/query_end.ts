/** Ends a query early once no more responses are expected. See protocol.md D.5. */
import type { SerfEngine } from "../engine.ts";
import { MemberStatus } from "../members/member.ts";
import type { MemberRecord } from "../members/member_table.ts";
import type { CollectedQuery, QuerySink } from "./query_collector.ts";

/**
 * Ends a query before the timeout if every target member has:
 *
 * - responded,
 * - declined because it has no handler for the query (HashiCorp's agents never decline), or
 * - failed or left.
 *
 * The targets are fixed when the query is sent. They are the members that match the filters and have the status `alive`
 * or `leaving`. Responses from other nodes are delivered, but do not affect when the query ends.
 *
 * This class sits between `QueryCollector` and the {@linkcode QuerySink} passed to the constructor.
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

  /** Finds the members that match all tag filters, applying the filters one at a time from `index` onward. */
  #matchTags(members: readonly MemberRecord[], filters: readonly [string, string][], index: number): void {
    if (index === filters.length) return this.#onAsked(members.map(({ name }) => name));
    const [tag, expr] = filters[index]!;
    this.#engine.regex.matches(expr, members.map(({ tags }) => tags.get(tag) ?? ""), (matched) => {
      // The regular expression is invalid or too slow, so let the query run until it times out.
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
