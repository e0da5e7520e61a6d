/**
 * Implements the filter for the `members-filtered` RPC command. Each expression is wrapped in `^` and `$` without
 * parentheses, so `a|b` means "starts with a, or ends with b". Scripts rely on this behavior.
 *
 * An expression with no special characters is compared as a literal string. Anything else is compiled as RE2, with
 * limits on size and CPU time. When the CPU budget runs out, requests that use RE2 are delayed.
 */
import { CLIENT_LIMITS, ExpressionBudget, isLiteral } from "../support/regex/re2_engine.ts";
import { errorText } from "../base/error_text.ts";
import type { Steps } from "../base/sliced_work.ts";
import type { WorkClock } from "../base/time_share.ts";
import { type ListedMember, MEMBER_STATUS_NAMES } from "../serf/members/member.ts";
import type { MembersFilter } from "./messages.ts";
import { RpcError } from "./rpc_error.ts";

/** How long the filter may run before yielding to other work. */
const SLICE_MS = 10;

type Matcher = (text: string) => boolean;

/** Filters members for all clients of a server. */
export class MemberFilter {
  readonly #budget: ExpressionBudget;

  constructor(clock: WorkClock) {
    this.#budget = new ExpressionBudget(clock, CLIENT_LIMITS);
  }

  /** How long the caller must wait before resuming the generator returned by {@linkcode select}. May be 0. */
  get waitMs(): number {
    return this.#budget.waitMs;
  }

  /**
   * Finds the members that match all expressions. The generator yields periodically so that other work can run. If
   * {@linkcode isLiteralRequest} returns false for this request, call `loadRe2` first.
   *
   * @throws {RpcError} `Failed to compile regex: error parsing regexp: ...`.
   */
  *select(request: MembersFilter, members: readonly ListedMember[]): Steps<ListedMember[]> {
    if (isLiteralRequest(request)) {
      const filter = new CompiledFilter(request, comparePlain);
      return members.filter((member) => filter.accepts(member));
    }
    while (this.waitMs > 0) yield;
    const filter = this.#compile(request);
    const accepted: ListedMember[] = [];
    for (let next = 0; next < members.length;) {
      while (this.waitMs > 0) yield;
      this.#budget.use(({ elapsedMs }) => {
        do {
          const member = members[next++]!;
          if (filter.accepts(member)) accepted.push(member);
        } while (next < members.length && elapsedMs() < SLICE_MS);
      });
      if (next < members.length) yield;
    }
    return accepted;
  }

  #compile(request: MembersFilter): CompiledFilter {
    try {
      return this.#budget.use((expressions) =>
        new CompiledFilter(request, (expression) => {
          if (isLiteral(expression)) return comparePlain(expression);
          const compiled = expressions.compile(expression, `^${expression}$`);
          return (text) => compiled.test(text);
        })
      );
    } catch (error) {
      throw new RpcError(`Failed to compile regex: ${errorText(error)}`);
    }
  }
}

/** True if every expression in the request is a literal string. */
export function isLiteralRequest(request: MembersFilter): boolean {
  for (const expression of request.tags.values()) if (!isLiteral(expression)) return false;
  return isLiteral(request.status) && isLiteral(request.name);
}

function comparePlain(expression: string): Matcher {
  return (text) => text === expression;
}

/** The compiled expressions of one request. */
class CompiledFilter {
  readonly #tags: [name: string, matches: Matcher][] = []; // Bounded by the request size limit.
  readonly #status: Matcher | undefined;
  readonly #name: Matcher | undefined;

  constructor(request: MembersFilter, compile: (expression: string) => Matcher) {
    for (const [name, expression] of request.tags) this.#tags.push([name, compile(expression)]);
    this.#status = request.status === "" ? undefined : compile(request.status);
    this.#name = request.name === "" ? undefined : compile(request.name);
  }

  /** True if the member matches all expressions. */
  accepts(member: ListedMember): boolean {
    if (this.#tags.length > 0) {
      const tags = member.tags;
      for (const [name, matches] of this.#tags) if (!matches(tags.get(name) ?? "")) return false;
    }
    if (this.#status !== undefined && !this.#status(MEMBER_STATUS_NAMES[member.status])) return false;
    return this.#name === undefined || this.#name(member.name);
  }
}
