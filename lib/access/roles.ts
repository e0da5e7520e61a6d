/**
 * Defines the client roles, which apply to both RPC and HTTP. lib/rpc/commands.ts lists the role required for each
 * command.
 */

/**
 * The client roles, from least to most privileged. Each role includes the permissions of the lower roles. If
 * `token_dir` is set, a client without a token is a guest. If there are no tokens at all, so is an HTTP client on
 * another host.
 */
export const ROLES = ["guest", "read", "write", "admin"] as const;
export type Role = typeof ROLES[number];

export function roleIncludes(role: Role, needed: Role): boolean {
  return ROLES.indexOf(role) >= ROLES.indexOf(needed);
}
