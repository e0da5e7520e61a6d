/** Gives the errors of the engine and of an agent their codes. They keep their classes, which programs can test. */
import { SizeLimitError, StateError } from "../base/errors.ts";
import { printableLine } from "../base/printable.ts";
import { RpcError } from "../rpc/rpc_error.ts";
import { RequestFault } from "../serf/queries/request_faults.ts";
import { SerfError, type SerfErrorCode } from "./errors.ts";

/** An agent sends only the text of an error. These patterns also fit those of HashiCorp's agents. */
const CODES: readonly (readonly [RegExp, SerfErrorCode])[] = [
  [/^There is no live member /, "SERF_UNKNOWN_MEMBER"],
  [/exceeds .*limit of/, "SERF_TOO_LARGE"],
  [/^too many|^More than \d+ queries/, "SERF_BUSY"],
  [/^timeout/, "SERF_TIMEOUT"],
  [/shut down$|after (?:Leave or )?Shutdown$/, "SERF_CLOSED"],
];

/** The beginnings of the reasons why a request gets no answer. With any other reason, its result is unknown. */
const REASONS: readonly (readonly [string, SerfErrorCode])[] = [
  [RequestFault.noHandler, "SERF_NO_HANDLER"],
  [RequestFault.failed, "SERF_HANDLER_FAILED"],
  [RequestFault.declined, "SERF_DECLINED"],
  [RequestFault.busy, "SERF_BUSY"],
  ["response exceeds limit", "SERF_TOO_LARGE"],
  ["its handler printed more than", "SERF_TOO_LARGE"],
  ["A payload of", "SERF_TOO_LARGE"],
];

/** @param reason what the member has said; undefined if nothing. */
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

/** The code for the text of an error; undefined if it has no special one. */
export function codeOf(text: string): SerfErrorCode | undefined {
  return CODES.find(([pattern]) => pattern.test(text))?.[1];
}

/** @param sizeAdvice what to do if something is too large. @returns the same error. */
export function coded<E>(error: E, sizeAdvice = ""): E {
  if (!(error instanceof Error) || error instanceof SerfError) return error;
  const isRefusal = [SizeLimitError, StateError, RpcError].some((type) => error instanceof type);
  const code = codeOf(error.message);
  if (code === "SERF_TOO_LARGE" && sizeAdvice !== "") error.message += `. ${sizeAdvice}`;
  return code !== undefined || isRefusal ? withCode(error, code ?? "SERF_REFUSED") : error;
}
