/** The error classes shared by all layers. */
import { printableLine } from "./printable.ts";

/** Thrown for an invalid option, before anything is started or changed. */
export class OptionError extends Error {
  override readonly name = "OptionError";
  constructor(readonly option: string, message: string, init?: ErrorOptions) {
    super(message, init);
  }
}

/**
 * Something is larger than the protocol or the configuration allows. The failed call changed nothing, unless its
 * comment says otherwise.
 */
export class SizeLimitError extends RangeError {
  override readonly name = "SizeLimitError";
}

/**
 * The call is not possible now, for example a join after a leave. The failed call changed nothing, unless its comment
 * says otherwise, or a shutdown interrupted it.
 */
export class StateError extends Error {
  override readonly name = "StateError";
}

/**
 * Data from a peer violates the protocol. Any peer can cause this error, so the code that calls a decoder must catch
 * it.
 */
export class WireError extends Error {
  override readonly name = "WireError";
  /** @param offset position in the message, in bytes; -1 when unknown. */
  constructor(message: string, readonly offset = -1) {
    super(message);
  }
}

/** A network operation failed. The peer may have received all, a part or nothing of the data. */
export class TransportError extends Error {
  override readonly name = "TransportError";
  /**
   * @param kind the cause, for code that handles the error.
   * @param message the text for people: `"dial tcp 127.0.0.1:7946: connect: connection refused"`.
   */
  constructor(readonly kind: TransportErrorKind, message: string, init?: ErrorOptions) {
    super(message, init);
  }
  /** True if the peer or the network is the likely cause. False if this host is the likely cause. */
  get remote(): boolean {
    return this.kind !== "local";
  }
}
/**
 * - `refused`: the peer's host refused the connection.
 * - `unreachable`: the host or its network cannot be reached.
 * - `timeout`: the deadline passed.
 * - `closed`: the connection ended early.
 * - `local`: the operation failed on this host.
 */
export type TransportErrorKind = "refused" | "unreachable" | "timeout" | "closed" | "local";

/** Failed to listen on a socket. */
export class ListenError extends TransportError {
  /** @param isInUse true if another socket has the address. */
  constructor(
    readonly network: "tcp" | "udp" | "unix",
    readonly isInUse: boolean,
    message: string,
    init?: ErrorOptions,
  ) {
    super("local", message, init);
  }
}

/** The reason of a {@linkcode FileError} for a pipe or a device. */
export const NOT_REGULAR_TEXT = "not a regular file";

/** An operation on a file failed. The message has Go's form: `open PATH: permission denied`. */
export class FileError extends Error {
  constructor(
    readonly operation: string,
    readonly path: string,
    readonly reason: string,
    init?: ErrorOptions,
  ) {
    super(`${operation} ${path}: ${reason}`, init);
  }
}

/** A state file, such as the snapshot or the keyring, could not be opened, read or written. */
export class StorageError extends Error {
  override readonly name = "StorageError";
  /** The user ID of the file's owner, if the file could not be opened because it belongs to another user. */
  ownerUid: number | undefined = undefined;
}

/** A failed attempt to join the cluster at one address. */
export interface JoinFailure {
  /** A line of the error text that the user sees: `"Failed to join 127.0.0.1:7946: ..."`. */
  readonly text: string;
  readonly cause: Error;
  /** Index in the list of addresses to join. Undefined if the address could not be resolved. */
  readonly index?: number;
}

/**
 * A node could not join the cluster at any of the given addresses. It can still become a member: if only the reply was
 * lost, the other node knows this node, and sends gossip to it.
 */
export class JoinError extends Error {
  override readonly name = "JoinError";
  constructor(readonly failures: readonly JoinFailure[]) {
    super(joinErrorText(failures));
  }
}

/**
 * Returns the text that HashiCorp's agents print for failed joins: the number of errors, then one line for each.
 * Control characters are escaped, because a part of the text can come from a peer.
 */
export function joinErrorText(failures: readonly JoinFailure[]): string {
  const count = failures.length;
  const head = count === 1 ? "1 error occurred:" : `${count} errors occurred:`;
  return `${head}\n${failures.map(({ text }) => `\t* ${printableLine(text)}\n`).join("")}\n`;
}

/** A key is missing, malformed or not allowed. The keyring is unchanged. */
export class KeyringError extends Error {
  override readonly name = "KeyringError";
}

/** Finds the first error of the given class in an error's cause chain. Prefer this to searching the message. */
export function causeOf<E extends Error>(
  error: unknown,
  type: abstract new (...args: never[]) => E,
): E | undefined {
  if (error instanceof type) return error;
  return error instanceof Error ? causeOf(error.cause, type) : undefined;
}
