/**
 * Parses the Linux mount table to detect bind mounts. If a directory is bind-mounted elsewhere on the same file system,
 * only this table reveals the mount. See proc_pid_mountinfo(5).
 */

export const MOUNT_TABLE_PATH = "/proc/self/mountinfo";

/** The mount points at and below a directory. @param directory an absolute path without links. */
export function mountPointsIn(directory: string, table: string): string[] {
  const unescape = (_: string, octal: string) => String.fromCharCode(parseInt(octal, 8));
  return table.split("\n")
    .flatMap((line) => line.split(" ")[4]?.replace(/\\([0-7]{3})/g, unescape) ?? [])
    .filter((point) => `${point}/`.startsWith(`${directory}/`));
}
