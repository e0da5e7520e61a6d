/** The types of Serf's messages. The type is the first byte of a message. See protocol.md D. */

/**
 * The type bytes of Serf's messages. `conflictResponse`, `keyRequest` and `keyResponse` only occur in payloads of
 * queries and responses.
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
  /** Only modern members know this type. */
  eventLog: 10,
  /** Only on streams, and only for members of version 1.3.0 and later. */
  extension: 11,
} as const;
export type SerfMessageType = typeof SerfMessageType[keyof typeof SerfMessageType];
