/** The error for a version that a handler with `signers` must not run. */

/** Its message is one line that names the cause and the next step. */
export class SignatureError extends Error {
  override readonly name = "SignatureError";
}
