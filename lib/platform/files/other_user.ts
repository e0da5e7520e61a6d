/** Checks whether another user on this host can access a file. */
import { attempt } from "../../base/attempt.ts";
import { absolutePath } from "./working_directory.ts";

/** The operators of `test`. `enter` means accessing the files in a directory. */
const OPERATORS = { read: "-r", write: "-w", enter: "-x" } as const;

/**
 * @param path a file or a directory.
 * @returns undefined if it is unknown, for example because the user or the file does not exist, or because this process
 *   does not belong to root.
 */
export function isAllowed(user: string, use: keyof typeof OPERATORS, path: string): boolean | undefined {
  if (Deno.build.os === "windows" || Deno.uid() !== 0) return undefined;
  const target = absolutePath(path);
  return attempt(() => {
    Deno.statSync(target);
    const ids = accountOf(user);
    if (ids === undefined) return undefined;
    // Another user cannot start a program in a directory such as /root.
    const { success } = new Deno.Command("test", { args: [OPERATORS[use], target], cwd: "/", ...ids })
      .outputSync();
    // `test` runs without the user's supplementary groups, which may grant more access.
    return success || !hasAdditionalGroup(user) ? success : undefined;
  });
}

/** The UID and GID of a local user; undefined if there is no such user. */
export function accountOf(user: string): { readonly uid: number; readonly gid: number } | undefined {
  const accounts = Deno.readTextFileSync("/etc/passwd").split("\n").map((line) => line.split(":"));
  const account = accounts.find(([name]) => name === user);
  return account && { uid: Number(account[2]), gid: Number(account[3]) };
}

function hasAdditionalGroup(user: string): boolean {
  const groups = Deno.readTextFileSync("/etc/group").split("\n").map((line) => line.split(":"));
  return groups.some(([, , , members = ""]) => members.split(",").includes(user));
}
