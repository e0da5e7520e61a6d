/** Checks Deno permissions without prompting the user. */

/**
 * True if a Deno permission is already granted. Using one that isn't would prompt the user at the terminal. Programs
 * that use the library should only need network permissions.
 */
export function isPermitted(permission: Deno.PermissionDescriptor): boolean {
  return Deno.permissions.querySync(permission).state === "granted";
}
