/** The roles of tokens, and the commands that each role allows. RPC and HTTP use the same rules. */

/** Each role includes the rights of the roles before it. */
export type Role = "read" | "write" | "admin";

/** Commands that change nothing. `handshake` and `auth` are in this list because clients of every role send them. */
const READING: ReadonlySet<string> = new Set([
  "handshake",
  "auth",
  "members",
  "members-filtered",
  "stats",
  "get-coordinate",
  "stream",
  "monitor",
  "stop",
  "report",
  "services",
  "retained",
  // It acts only on a roll-out that the same client has planned.
  "rollout-progress",
  "diagnose",
  "history",
]);

/** Commands that send an event, a roll-out or a query, change retained values, or respond to a query. */
const WRITING: ReadonlySet<string> = new Set([
  "event",
  "query",
  "respond",
  "rollout",
  "retain",
  "retained-delete",
]);

/**
 * The lowest role that allows a command. Unknown commands need `admin`. So do `list-keys` and `invitation`,
 * because their replies contain encryption keys.
 *
 * @param command a command of the RPC protocol. For an HTTP request: the RPC command with the same effect.
 */
export function roleFor(command: string): Role {
  if (READING.has(command)) return "read";
  return WRITING.has(command) ? "write" : "admin";
}

export function roleAllows(role: Role, command: string): boolean {
  const needed = roleFor(command);
  return role === "admin" || needed === "read" || role === needed;
}
