/** Defines an error type that carries an HTTP status code. */

/** Thrown when a request fails. The message is one sentence for the user. */
export class HttpError extends Error {
  override readonly name = "HttpError";

  /** @param status the HTTP status code of the answer. */
  constructor(readonly status: number, message: string) {
    super(message);
  }
}
