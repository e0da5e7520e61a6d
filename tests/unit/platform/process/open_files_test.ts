import { equal, ok } from "../../../support/assert.ts";
import { shareFiles } from "../../../../lib/platform/process/open_files.ts";
import { streamLimits } from "../../../../lib/base/transport_limits.ts";

/** About 20 files of the agent itself, and the streams of the death watch. */
const OWN_FILES = 20 + 3 + 29;

/** The largest number of files that the agent's sockets can use together. */
function socketsMax(openFiles: number): number {
  const { gossipStreams, httpClients, rpcClients } = shareFiles(openFiles);
  const { openMax, largeWritesMax } = streamLimits(gossipStreams);
  return 2 * (openMax + largeWritesMax) + httpClients + rpcClients;
}

Deno.test("shareFiles(): all sockets together fit into the process's limit of open files", () => {
  for (let openFiles = 128; openFiles < 10_000; openFiles++) {
    const sum = socketsMax(openFiles) + OWN_FILES;
    ok(sum <= openFiles, `${sum} sockets with a limit of ${openFiles} files`);
  }
  equal(socketsMax(Infinity), 2 * (1024 + 256) + 256 + 1024);
});

Deno.test("shareFiles(): with 1024 files, 600 RPC clients are served; with 64 files, one of each kind", () => {
  ok(shareFiles(1024).rpcClients > 600);
  const { gossipStreams, ...clients } = shareFiles(64);
  ok(Math.min(streamLimits(gossipStreams).openMax, ...Object.values(clients)) >= 1);
});

/** Prints how many open files ten more opened files add, and the limit. */
const COUNTER = `
import { readOpenFiles } from "ROOT/lib/platform/process/c_library.ts";
await new Deno.Command("prlimit", { args: ["--pid=" + Deno.pid, "--nofile=300:300"] }).output();
const { open } = readOpenFiles();
for (let i = 0; i < 10; i++) Deno.openSync("/dev/null");
const now = readOpenFiles();
console.log(now.open - open, now.max);
`;

Deno.test({
  name: "readOpenFiles() counts the open files, and reads their limit",
  ignore: Deno.build.os !== "linux",
  fn: async () => equal(await outputOf(COUNTER, "--allow-all"), "10 300"),
});

/**
 * A program that sets its own limits, because Deno raises them at the start. Then it raises the soft limit, and prints
 * it together with the limits of a handler.
 */
const CHILD = `
import { raiseOpenFiles } from "ROOT/lib/platform/process/open_files.ts";
import { runScript } from "ROOT/lib/platform/process/deno_process.ts";
await new Deno.Command("prlimit", { args: ["--pid=" + Deno.pid, "--nofile=SOFT:HARD"] }).output();
const printed = [await raiseOpenFiles()];
const onOutput = (bytes) => printed.push(...new TextDecoder().decode(bytes).trim().split("\\n"));
await runScript("ulimit -S -n; ulimit -H -n", { env: {}, input: new Uint8Array(), onOutput });
console.log(printed.join(" "));
`;

function limitsOf(soft: number, hard: number, ...permissions: string[]): Promise<string> {
  return outputOf(CHILD.replace("SOFT", `${soft}`).replace("HARD", `${hard}`), ...permissions);
}

/** Runs a program in a process of its own. */
async function outputOf(program: string, ...permissions: string[]): Promise<string> {
  const path = await Deno.makeTempFile({ suffix: ".ts" });
  try {
    const root = new URL("../../../../", import.meta.url).href;
    await Deno.writeTextFile(path, program.replaceAll("ROOT/", root));
    const args = ["run", "--no-check", "--no-lock", "--no-prompt", ...permissions, path];
    const { stdout, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
    return new TextDecoder().decode(stdout).trim() + new TextDecoder().decode(stderr);
  } finally {
    await Deno.remove(path);
  }
}

Deno.test({
  name: "raiseOpenFiles() raises the soft limit to the hard one, and handlers get the old limit",
  ignore: Deno.build.os !== "linux",
  fn: async () => {
    equal(await limitsOf(300, 900, "--allow-all"), "900 300 900");
    equal(await limitsOf(400, 400, "--allow-all"), "400 400 400");
  },
});

Deno.test({
  name: "raiseOpenFiles(): without permission for the C library, the limit stays",
  ignore: Deno.build.os !== "linux",
  fn: async () => {
    equal(await limitsOf(300, 900, "--allow-run", "--allow-read", "--allow-env"), "300 300 900");
  },
});
