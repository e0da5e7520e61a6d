import { equal } from "../../../support/assert.ts";
import { DenoFiles } from "../../../../lib/platform/files/deno_files.ts";

Deno.test({
  name: "DenoFiles.isAllowed() knows what another user can do with a file",
  // Only root can find it out.
  ignore: Deno.build.os === "windows" || Deno.uid() !== 0,
  fn: () => {
    const files = new DenoFiles();
    const directory = Deno.makeTempDirSync();
    const path = `${directory}/file`;
    const uses = (...modes: number[]) => {
      Deno.chmodSync(directory, modes[0]!);
      Deno.chmodSync(path, modes[1]!);
      return (["enter", "read", "write"] as const).filter((use) =>
        files.isAllowed("nobody", use, use === "enter" ? directory : path)
      ).join();
    };
    try {
      Deno.writeTextFileSync(path, "");
      equal(uses(0o755, 0o644), "enter,read");
      equal(uses(0o755, 0o666), "enter,read,write");
      equal(uses(0o755, 0o600), "enter");
      equal(uses(0o700, 0o666), "");
      equal(files.isAllowed("nobody", "read", `${directory}/none`), undefined);
      equal(files.isAllowed("no such user", "read", path), undefined);
    } finally {
      Deno.removeSync(directory, { recursive: true });
    }
  },
});

Deno.test({
  name: "DenoFiles.isAllowed() works in a directory that the other user cannot enter, such as /root",
  ignore: Deno.build.os === "windows" || Deno.uid() !== 0,
  fn: () => {
    const before = Deno.cwd();
    const directory = Deno.makeTempDirSync();
    try {
      Deno.chdir(directory);
      equal(new DenoFiles().isAllowed("nobody", "read", "/etc/passwd"), true);
    } finally {
      Deno.chdir(before);
      Deno.removeSync(directory);
    }
  },
});

Deno.test({
  name: "DenoFiles.isAllowed() does not refuse a user who can have access through an additional group",
  ignore: Deno.build.os === "windows" || Deno.uid() !== 0,
  fn: () => {
    const files = new DenoFiles();
    const path = Deno.makeTempFileSync({ dir: "/tmp" });
    const { readTextFileSync } = Deno;
    Deno.readTextFileSync = (file) =>
      file === "/etc/group" ? "root:x:0:\nssl-cert:x:110:postgres,nobody\n" : readTextFileSync(file);
    try {
      Deno.chmodSync(path, 0o640);
      equal(files.isAllowed("nobody", "read", path), undefined);
      Deno.chmodSync(path, 0o644);
      equal(files.isAllowed("nobody", "read", path), true);
    } finally {
      Deno.readTextFileSync = readTextFileSync;
      Deno.removeSync(path);
    }
  },
});

Deno.test("DenoFiles.absolutePath() starts at the root directory", () => {
  const files = new DenoFiles();
  const here = Deno.cwd();
  equal(files.absolutePath("./x/../a.json"), `${here}${Deno.build.os === "windows" ? "\\" : "/"}a.json`);
  if (Deno.build.os !== "windows") equal(files.absolutePath("/etc//serf/./a.json"), "/etc/serf/a.json");
});
