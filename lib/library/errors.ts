/** The errors that a program can handle. A wrong argument is a plain `TypeError` or `RangeError` instead. */

/**
 * Why a call has failed.
 *
 * - `SERF_UNKNOWN_MEMBER`: no live member has the name. The request was not sent.
 * - `SERF_NO_HANDLER`: the member has no answer for the name.
 * - `SERF_HANDLER_FAILED`: the answer of the member has thrown an error.
 * - `SERF_DECLINED`: the answer of the member has run, and returned undefined.
 * - `SERF_TOO_LARGE`: a message, a query, a request, its answer or the tags are too large.
 * - `SERF_TIMEOUT`: no answer has arrived in time. The call may have taken effect.
 * - `SERF_BUSY`: too many calls wait or run. This one has had no effect.
 * - `SERF_CLOSED`: the member or the client is closed.
 * - `SERF_NAME_CONFLICT`: the member has closed, because another one has its name.
 * - `SERF_START_FAILED`: the member cannot use its address or its snapshot.
 * - `SERF_JOIN_FAILED`: no member has accepted the join.
 * - `SERF_AGENT_UNREACHABLE`: the client has no connection. If it has ended during the call, the call may have taken effect.
 * - `SERF_REFUSED`: the call is not allowed or not possible now, for example with this token.
 *
 * @example
 * ```ts
 * import type { SerfErrorCode } from "serf-agent";
 *
 * const mayHaveRun = (code: SerfErrorCode) => code === "SERF_TIMEOUT" || code === "SERF_AGENT_UNREACHABLE";
 * ```
 */
export type SerfErrorCode =
  | "SERF_UNKNOWN_MEMBER"
  | "SERF_NO_HANDLER"
  | "SERF_HANDLER_FAILED"
  | "SERF_DECLINED"
  | "SERF_TOO_LARGE"
  | "SERF_TIMEOUT"
  | "SERF_BUSY"
  | "SERF_CLOSED"
  | "SERF_NAME_CONFLICT"
  | "SERF_START_FAILED"
  | "SERF_JOIN_FAILED"
  | "SERF_AGENT_UNREACHABLE"
  | "SERF_REFUSED";

/**
 * An error with a {@linkcode SerfErrorCode}. Later versions can add codes.
 *
 * @example
 * ```ts
 * import { Member, SerfError } from "serf-agent";
 *
 * const member = await Member.start({ name: "api-1", bind: "127.0.0.1:0" });
 * try {
 *   await member.emit("report", new Uint8Array(2000));
 * } catch (error) {
 *   if (!(error instanceof SerfError && error.code === "SERF_TOO_LARGE")) throw error;
 * }
 * member.close();
 * ```
 */
export class SerfError extends Error {
  /**
   * The code decides. So `SERF_TOO_LARGE` can be a `RangeError` too, and two copies of the package know each other's errors.
   * @internal TypeScript would declare this method twice.
   */
  static override [Symbol.hasInstance](value: unknown): boolean {
    if (this !== SerfError) return super[Symbol.hasInstance](value);
    return String(Object(value).code).startsWith("SERF_");
  }

  readonly code: SerfErrorCode;

  constructor(code: SerfErrorCode, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.code = code;
  }
}
