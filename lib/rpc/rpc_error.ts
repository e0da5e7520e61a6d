/** The RPC error class and the protocol's standard error messages. */

/**
 * Thrown when an RPC request fails. `message` is a standard protocol error, an error from the agent, or a client-side
 * error such as `client closed`.
 */
export class RpcError extends Error {
  override readonly name = "RpcError";
  /** The body of the agent's reply, if the reply has one. */
  reply: unknown = undefined;
}

/** The protocol's standard error messages. Clients can match on these exact strings (interfaces.md 3.2). */
export const RpcErrorText = {
  handshakeRequired: "Handshake required",
  unsupportedVersion: "Unsupported IPC version",
  handshakeRepeated: "Handshake already performed",
  authRequired: "Authentication required",
  invalidToken: "Invalid authentication token",
  unsupportedCommand: "Unsupported command",
  invalidFilter: "Invalid event filter",
  streamExists: "Stream with given sequence exists",
  monitorExists: "Monitor already exists",
  reloadRefused: "The agent keeps its old configuration",
  noSuchQuery: "No pending queries matching ID",
} as const;

/**
 * True if a reply with this error never has a body. With any other error, the reply still has the command's usual body.
 */
export function isBodiless(error: string): boolean {
  return error === RpcErrorText.authRequired || error === RpcErrorText.handshakeRequired ||
    error === RpcErrorText.unsupportedCommand;
}

/** True if the agent did not recognize the command. The agent closes the connection after this error. */
export function isUnsupported(error: unknown): error is RpcError {
  return error instanceof RpcError && error.message === RpcErrorText.unsupportedCommand;
}
