/**
 * Keeps track of the program's initial working directory. That directory may be deleted or become inaccessible while
 * the agent is running.
 */
import { attempt } from "../../base/attempt.ts";

const START = attempt(Deno.cwd) ?? "/";
let hasLeft = false;

/** Matches an absolute POSIX path in which no component is empty or starts with a dot. */
const RESOLVED = /^(?:\/[^/.][^/]*)+$/;

/** Resolves a relative `path` from the directory in which the program was started, even if the process has left it. */
export function fromStartDirectory(path: string): string {
  return hasLeft && path !== "" && !path.startsWith("/") ? `${START}/${path}` : path;
}

/** Like {@linkcode fromStartDirectory}, but also works if that directory was deleted while the process is in it. */
export function fromStartPath(path: string): string {
  const isDeleted = !path.startsWith("/") && START !== "/" && attempt(Deno.cwd) === undefined;
  return isDeleted ? `${START}/${path}` : fromStartDirectory(path);
}

/** Returns a function that resolves paths from the present directory, even after the program has changed to another one. */
export function fromThisDirectory(): (path: string) => string {
  const here = attempt(Deno.cwd);
  const rooted = Deno.build.os === "windows" ? /^(?:[/\\]|[a-z]:)/i : /^\//;
  return (path) =>
    here === undefined || rooted.test(path) || attempt(Deno.cwd) === here ? path : `${here}/${path}`;
}

/** Returns the absolute path, without `.` and `..`. */
export function absolutePath(path: string): string {
  // Fast path: commands call this for the RPC socket, and loading a Node.js module would slow their startup a lot.
  if (Deno.build.os !== "windows" && RESOLVED.test(path)) return path;
  return process.getBuiltinModule("node:path").resolve(START, path);
}

/**
 * The working directory for child processes: the current directory, or "/" if the current directory was deleted or is
 * not accessible.
 */
export function childDirectory(): string {
  const here = attempt(Deno.cwd);
  if (here === undefined) {
    // Deno 2.4 cannot start a process from a deleted directory, even with another `cwd`.
    Deno.chdir("/");
    hasLeft = true;
    return "/";
  }
  // Enter the directory again, because its permissions may have changed since startup.
  return attempt(() => {
    Deno.chdir(here);
    return here;
  }) ?? "/";
}
