/** Checks Deno permissions without prompting the user. */

/**
 * True if this process has a permission of Deno. Otherwise, Deno would ask the user at the terminal. A program that uses
 * the library should need no permissions but those for the network.
 */
export function isPermitted(permission: Deno.PermissionDescriptor): boolean {
  return Deno.permissions.querySync(permission).state === "granted";
}
