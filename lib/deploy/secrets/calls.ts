/** Defines the requests that members use to exchange sends. See protocol.md D.16. */
import { FLAG, listOf, mapOf, NUMBER, objectOf, type Of, TEXT } from "../../base/schema.ts";
import { SECRET_COPY, SECRET_RUN, SEND, SEND_LENGTH_MAX } from "../model/sends.ts";

/** The most bytes of sends in one message. */
export const SENDS_BYTES_MAX = SEND_LENGTH_MAX;

/** What a member with a handler that sets `files` tells about itself. */
const HOST_SECRETS = objectOf({
  /** Includes the tags of checks that are failing or drained. */
  tags: mapOf(TEXT),
  /** The names under its handlers' `secrets` keys. Missing if none has that key. */
  listed: listOf(TEXT),
  /** The names of the files in the versions that it has run. */
  fileNames: listOf(TEXT),
  runs: listOf(SECRET_RUN),
  copies: listOf(SECRET_COPY),
}, ["listed"]);
export type HostSecrets = Of<typeof HOST_SECRETS>;

/**
 * Asks for the sends that concern the member itself, the members in `about`, or groups of hosts.
 * - `files` has the names that other hosts treat as secrets.
 * - The sends to groups are omitted if they have the same `digest` as the sender's.
 * - If the reply is cut, `offset` gets the rest.
 */
export const LIST_SENDS = {
  kind: "secrets-list",
  request: objectOf({ name: TEXT, about: listOf(TEXT), files: listOf(TEXT), digest: TEXT, offset: NUMBER }),
  /** `state` is "" for a member that knows nothing of secrets, and `starting` until it has read its stored files. */
  reply: objectOf({ state: TEXT, host: HOST_SECRETS, sends: listOf(SEND), isCut: FLAG }, ["host"]),
  isOptional: true,
};
export type SendsRequest = Of<typeof LIST_SENDS.request>;
export type SendsReply = Of<typeof LIST_SENDS.reply>;

/** Tells a member about new sends, or new facts about them. Idempotent. */
export const RECORD_SENDS = {
  kind: "secrets-record",
  request: objectOf({ name: TEXT, sends: listOf(SEND) }),
  reply: objectOf({}),
  isOptional: true,
};
