/** Serf's message types. The first byte of every message is its type. See the "Serf" section (protocol.md D). */

/**
 * The type byte of each Serf message. `conflictResponse`, `keyRequest` and `keyResponse` appear only inside query and
 * response payloads.
 */
export const SerfMessageType = {
  leave: 0,
  join: 1,
  pushPull: 2,
  userEvent: 3,
  query: 4,
  queryResponse: 5,
  conflictResponse: 6,
  keyRequest: 7,
  keyResponse: 8,
  relay: 9,
  /** Understood only by members that support the protocol extensions. */
  eventLog: 10,
  /** Sent only over TCP, and only to members that support it (see extension.ts). */
  extension: 11,
} as const;
export type SerfMessageType = typeof SerfMessageType[keyof typeof SerfMessageType];
