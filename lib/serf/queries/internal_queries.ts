/** Names of Serf's internal queries. Keyring queries are defined in key_queries.ts. See protocol.md D.7 and D.10. */

/** Name prefix for internal queries. Serf answers them itself and does not emit an event. */
export const INTERNAL_PREFIX = "_serf_";
/** The query that requests an ack but no response. */
export const PING_QUERY = "_serf_ping";
/** The query that asks each member for the address it has on record for a node name. */
export const CONFLICT_QUERY = "_serf_conflict";
