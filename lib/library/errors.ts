/** Errors that an application can handle. Invalid arguments throw a plain `TypeError` or `RangeError` instead. */

/**
 * The reason a call failed.
 *
 * - `SERF_UNKNOWN_MEMBER`: there is no live member with that name. The request was not sent.
 * - `SERF_NO_HANDLER`: the member has no handler for the request.
 * - `SERF_HANDLER_FAILED`: the member's handler threw an error.
 * - `SERF_DECLINED`: the member's handler ran, but returned undefined.
 * - `SERF_TOO_LARGE`: a message, query, request, answer or set of tags is too large.
 * - `SERF_TIMEOUT`: no answer arrived in time. The call may have taken effect.
 * - `SERF_BUSY`: too many calls are queued or running. The call had no effect.
 * - `SERF_CLOSED`: the member or client is closed.
 * - `SERF_NAME_CONFLICT`: the member shut down because another member has the same name.
 * - `SERF_START_FAILED`: the member cannot use its address or its snapshot.
 * - `SERF_JOIN_FAILED`: no member accepted the join.
 * - `SERF_AGENT_UNREACHABLE`: the client is not connected. If the connection dropped mid-call, the call may have taken
 *   effect.
 * - `SERF_REFUSED`: the call is not allowed (with this token, for example) or is not currently possible.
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
 * An error with a {@linkcode SerfErrorCode}. Future versions may add codes.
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
   * Makes `instanceof SerfError` true for any error whose code starts with `SERF_`. For example, a `RangeError` with
   * the code `SERF_TOO_LARGE` counts as a `SerfError`. Errors from another installed copy of this package count too.
   * @internal This tag stops TypeScript from emitting a duplicate declaration of the method.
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
