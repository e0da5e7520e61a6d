/**
 * Defines the client roles, which apply to both RPC and HTTP. lib/rpc/commands.ts lists the role required for each
 * command.
 */

/** Each role includes the rights of the roles before it. A guest has sent no token to an agent with `token_dir`. */
export const ROLES = ["guest", "read", "write", "admin"] as const;
export type Role = typeof ROLES[number];

export function roleIncludes(role: Role, needed: Role): boolean {
  return ROLES.indexOf(role) >= ROLES.indexOf(needed);
}
