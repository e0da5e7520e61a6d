/**
 * Gives a client access to files and environment variables, so that it can look up a local agent's address and tokens.
 * Works in Node.js, Bun and Deno.
 */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";
import process from "node:process";
import type { TokenHost } from "../rpc/local_login.ts";

/**
 * True if the permission is granted. Checking first avoids errors and prompts when Deno runs with only `--allow-net`.
 */
function isGranted(permission: Deno.PermissionDescriptor): boolean {
  if (!("Deno" in globalThis && "permissions" in Deno)) return true;
  return Deno.permissions.querySync(permission).state === "granted";
}

export const TOKEN_HOST: TokenHost = {
  env: (variable) => isGranted({ name: "env", variable }) ? process.env[variable] : undefined,
  files: {
    stat: (path) => isGranted({ name: "read", path }) ? statSync(path) : undefined,
    listDirectory: (path) =>
      isGranted({ name: "read", path }) ? readdirSync(path, { withFileTypes: true }) : [],
    readText: (path) => readFileSync(path, "utf8"),
    absolutePath: (path) => resolve(path),
  },
};
