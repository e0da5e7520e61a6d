/** The error thrown when a version fails a handler's signature check. */

/** Its message is one line that names the cause and the next step. */
export class SignatureError extends Error {
  override readonly name = "SignatureError";
}
