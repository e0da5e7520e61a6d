/** The errors of the RPC protocol, and their texts. */

/**
 * Thrown when an RPC request fails. `message` is a fixed text of the protocol, the agent's error text, or a text of the
 * client, such as `client closed`.
 */
export class RpcError extends Error {
  override readonly name = "RpcError";
  /** The body of the agent's reply, if the reply has one. */
  reply: unknown = undefined;
  /** The first version that has the command; undefined if all agents have it. */
  since: string | undefined = undefined;
}

/** The fixed error texts of the protocol. Clients can compare errors with them (interfaces.md 3.2). */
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
 * True if a reply with this error never has a body. For all other errors, the command decides: the reply has a body if
 * a successful reply to the command has one.
 */
export function isBodiless(error: string): boolean {
  return error === RpcErrorText.authRequired || error === RpcErrorText.handshakeRequired ||
    error === RpcErrorText.unsupportedCommand;
}

/** True if the agent does not know the command. It then closes the connection. */
export function isUnsupported(error: unknown): error is RpcError {
  return error instanceof RpcError && error.message === RpcErrorText.unsupportedCommand;
}
