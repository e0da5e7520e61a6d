#!/usr/bin/env node
/**
 * The command `serf` of the npm package. It runs the program with the `deno` on PATH, or else with one from npm, and
 * passes signals and the exit code on.
 */
import { execFile, spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { constants } from "node:os";
import { dirname, join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const PROGRAM = fileURLToPath(new URL("../../dist/npm", import.meta.url));
const IS_WINDOWS = process.platform === "win32";
/** On Windows, `npx` is a script that only a shell can start. */
const NPX = IS_WINDOWS
  ? [process.execPath, join(dirname(process.execPath), "node_modules/npm/bin/npx-cli.js")]
  : ["npx"];
/** The first is used if it is there and suitable. */
const CANDIDATES = [["deno"], [...NPX, "--yes", "--prefer-offline", "deno@2.9.9"]];

/**
 * Prints Deno's version and the path of its executable. The command `deno` can be a script that does not pass signals on.
 * On Windows, `npx` gives these words to `cmd`, so they have no line break, space or quote.
 */
const DESCRIBE = ["eval", "--no-config", "--print", "[Deno.version.deno,Deno.execPath()].join()"];

/** The signal that the program gets for each signal. At SIGUSR1, Deno would open its debugger to all users of the host. */
const FORWARDED = {
  SIGINT: "SIGINT",
  SIGTERM: "SIGTERM",
  SIGHUP: "SIGHUP",
  SIGQUIT: "SIGQUIT",
  SIGUSR1: "SIGUSR2",
  SIGUSR2: "SIGUSR2",
};

function fail(text) {
  console.error(`serf: ${text}`);
  process.exit(1);
}

/** What a shell reports for a process that this signal killed. */
function exitCodeOf(signal) {
  return 128 + constants.signals[signal];
}

async function findDeno() {
  let errors = "";
  for (const [command, ...args] of CANDIDATES) {
    // In the user's directory, `npx` would obey node_modules and .npmrc, and Windows would find a deno.exe.
    const options = { cwd: PROGRAM };
    const { stdout, stderr } = await promisify(execFile)(command, [...args, ...DESCRIBE], options).catch((
      error,
    ) => error);
    const [, major, minor, patch, path] = /^(\d+)\.(\d+)\.(\d+)[^,]*,(.+)$/m.exec(stdout) ?? [];
    // Deno 2.9.0 to 2.9.7 accept forged certificates, so health checks with `tls_ca_file` fail there.
    const trustsForgeries = minor === "9" && patch <= 7;
    if (major > 2 || major === "2" && minor >= 4 && !trustsForgeries) return path;
    errors += stderr ?? "";
  }
  process.stderr.write(errors);
  fail("No suitable Deno is on PATH or available from npm. Install Deno 2.9.9 or later from deno.com");
}

// Without a listener, Node.js opens its own debugger.
process.on("SIGUSR1", () => {});

// The kernel discards a signal that PID 1 doesn't handle. Finding Deno can take a while, so handle them meanwhile.
// SIGHUP may mean "reload", and must not keep an agent from starting.
const earlySignals = process.pid === 1 ? ["SIGINT", "SIGQUIT", "SIGTERM"] : [];
const exitEarly = (signal) => process.exit(exitCodeOf(signal));
for (const signal of earlySignals) process.on(signal, exitEarly);

if (!existsSync(PROGRAM)) {
  fail(
    "npm did not build this package: reinstall it with --ignore-scripts=false, or install a release's .tgz file",
  );
}
const options = JSON.parse(readFileSync(join(PROGRAM, "options.json"), "utf8"));
const args = ["run", ...options, join(PROGRAM, "main.js"), ...process.argv.slice(2)];
// In a session of its own, the program gets a Ctrl-C once: from here, and not from the terminal too. Windows has no
// sessions. There, only the terminal sends it.
const child = spawn(await findDeno(), args, { stdio: "inherit", detached: !IS_WINDOWS });
for (const [received, sent] of Object.entries(FORWARDED)) {
  process.on(received, () => IS_WINDOWS || child.kill(sent));
}
for (const signal of earlySignals) process.off(signal, exitEarly);
child.on("exit", (code, signal) => {
  if (signal === null) process.exit(code);
  // This process survives the signal if it is PID 1.
  process.exitCode = exitCodeOf(signal);
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
});
