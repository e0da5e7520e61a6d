/** Checks whether a script started by a previous agent process is still running. */

/**
 * A script's shell leads its own process group. An unrelated process that gets the same ID later rarely does, so both the
 * process and the group must exist. On Windows, scripts end with their agent.
 */
export function isScriptRunning(pid: number): boolean {
  return Deno.build.os !== "windows" && Number.isInteger(pid) && pid > 1 && exists(pid) && exists(-pid);
}

function exists(target: number): boolean {
  try {
    // Signal 0 is never delivered. Deno.kill() does not accept it.
    return process.kill(target, 0);
  } catch (error) {
    // A script that has run `exec sudo` belongs to another user.
    return (error as { code?: string }).code === "EPERM";
  }
}
