/** Gives the errors of the engine and of an agent their codes. They keep their classes, which programs can test. */
import { SizeLimitError, StateError } from "../base/errors.ts";
import { RpcError } from "../rpc/rpc_error.ts";
import { SerfError, type SerfErrorCode } from "./errors.ts";

/** An agent sends only the text of an error. These patterns also fit those of HashiCorp's agents. */
const CODES: readonly (readonly [RegExp, SerfErrorCode])[] = [
  [/exceeds .*limit of/, "SERF_TOO_LARGE"],
  [/^too many|^More than \d+ queries/, "SERF_BUSY"],
  [/^timeout/, "SERF_TIMEOUT"],
  [/shut down$|after (?:Leave or )?Shutdown$/, "SERF_CLOSED"],
];

export function withCode<E extends Error>(error: E, code: SerfErrorCode): E {
  return Object.assign(error, { code });
}

/** @param sizeAdvice what to do if something is too large. @returns the same error. */
export function coded<E>(error: E, sizeAdvice = ""): E {
  if (!(error instanceof Error) || error instanceof SerfError) return error;
  const isRefusal = [SizeLimitError, StateError, RpcError].some((type) => error instanceof type);
  const code = CODES.find(([pattern]) => pattern.test(error.message))?.[1];
  if (code === "SERF_TOO_LARGE" && sizeAdvice !== "") error.message += `. ${sizeAdvice}`;
  return code !== undefined || isRefusal ? withCode(error, code ?? "SERF_REFUSED") : error;
}
