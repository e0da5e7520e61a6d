/** Adds a `code` property to errors from Serf or an agent. Each error keeps its class, so `instanceof` still works. */
import { SizeLimitError, StateError } from "../base/errors.ts";
import { printableLine } from "../base/printable.ts";
import {
  AFTER_LEAVE,
  AFTER_SHUTDOWN,
  NO_LIVE_MEMBER,
  PAYLOAD_TOO_LARGE,
  queryLimitText,
  RESPONSE_TOO_LARGE,
  SHUT_DOWN,
  TOO_MANY,
} from "../base/recognized_texts.ts";
import { RpcError } from "../rpc/rpc_error.ts";
import { RequestFault } from "../serf/queries/request_faults.ts";
import { SerfError, type SerfErrorCode } from "./errors.ts";

/** Maps error messages to error codes, because agents do not send codes. Also covers HashiCorp's error messages. */
const CODES: readonly (readonly [RegExp, SerfErrorCode])[] = [
  [new RegExp(`^${NO_LIVE_MEMBER} `), "SERF_UNKNOWN_MEMBER"],
  [/exceeds .*limit of/, "SERF_TOO_LARGE"],
  [new RegExp(`^${TOO_MANY}`), "SERF_BUSY"],
  [new RegExp(`^${queryLimitText("\\d+")}`), "SERF_BUSY"],
  [/^timeout/, "SERF_TIMEOUT"],
  [new RegExp(`(?:${SHUT_DOWN}|${AFTER_SHUTDOWN}|${AFTER_LEAVE})$`), "SERF_CLOSED"],
];

/**
 * Maps the start of a failed request's error message to an error code. Unrecognized messages get the code
 * `SERF_TIMEOUT`, which warns the caller that the handler may have run.
 */
const REASONS: readonly (readonly [string, SerfErrorCode])[] = [
  [RequestFault.noHandler, "SERF_NO_HANDLER"],
  [RequestFault.failed, "SERF_HANDLER_FAILED"],
  [RequestFault.declined, "SERF_DECLINED"],
  [RequestFault.busy, "SERF_BUSY"],
  [RESPONSE_TOO_LARGE, "SERF_TOO_LARGE"],
  [RequestFault.tooMuchOutput, "SERF_TOO_LARGE"],
  [PAYLOAD_TOO_LARGE, "SERF_TOO_LARGE"],
];

/**
 * Builds the error for an unanswered request.
 * @param reason the explanation that the member gave, if any.
 */
export function requestError(member: string, name: string, reason: string | undefined): SerfError {
  const code = REASONS.find(([start]) => reason?.startsWith(start))?.[1];
  const text = `${member} has not answered the request "${name}"${reason ? `: ${reason}` : " in time"}`;
  return new SerfError(
    code ?? "SERF_TIMEOUT",
    printableLine(code ? text : `${text}. Its handler may have run`),
  );
}

export function withCode<E extends Error>(error: E, code: SerfErrorCode): E {
  return Object.assign(error, { code });
}

/** Returns the code for an error message, or undefined if no specific code applies. */
export function codeOf(text: string): SerfErrorCode | undefined {
  return CODES.find(([pattern]) => pattern.test(text))?.[1];
}

/**
 * Adds a code to the error, if one applies.
 * @param sizeAdvice a hint to append to size limit errors.
 * @returns the same error object.
 */
export function coded<E>(error: E, sizeAdvice = ""): E {
  if (!(error instanceof Error) || error instanceof SerfError) return error;
  const isRefusal = [SizeLimitError, StateError, RpcError].some((type) => error instanceof type);
  const code = codeOf(error.message);
  if (code === "SERF_TOO_LARGE" && sizeAdvice !== "") error.message += `. ${sizeAdvice}`;
  return code !== undefined || isRefusal ? withCode(error, code ?? "SERF_REFUSED") : error;
}
