/**
 * Runs our program on two emulated systems: Linux arm64 with the emulator qemu, and Windows with the emulator wine.
 * Deno's runtimes for both systems come from npm.
 *
 * Both emulators are installed in a Debian system, which `scripts/check/debian_root.sh` creates in $DEBIAN_ROOT.
 */
import { bundle } from "../../scripts/build/executable/bundle.ts";
import { packEngine } from "../../scripts/build/executable/code_cache.ts";
import { ElfFile, PT } from "../../scripts/build/executable/elf/elf_file.ts";
import { ENTRY } from "../../scripts/build/executable/file_names.ts";
import { linkStatically } from "../../scripts/build/executable/static/link.ts";
import { Toolchain } from "../../scripts/build/executable/static/toolchain.ts";
import { ARM64_LINUX } from "../../scripts/build/targets.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { equal, ok } from "./assert.ts";
import { runCommand } from "../lab/agents.ts";

/** The directory of the Debian system that contains the emulators; undefined if the variable is not set. */
export const DEBIAN_ROOT: string | undefined = Deno.env.get("DEBIAN_ROOT");

/** An emulated system, and how to run our program there. */
export interface ForeignSystem {
  readonly name: string;
  /** The npm package of Deno's runtime, without the prefix `@deno/`. */
  readonly runtime: string;
  /** The command that starts the emulator with Deno's runtime. */
  readonly command: string;
  /** The path of our bundled program, as the emulated system sees it. */
  readonly program: string;
  /** A shell command that prepares the emulator. It runs once, before the first start of the runtime. */
  readonly preparation: string;
  /** If set, `deno` is linked statically for this target, and saved as `static-deno`. */
  readonly staticTarget?: string;
}

const WINE = "env WINEARCH=win64 WINEDLLOVERRIDES=mscoree,mshtml= WINEDEBUG=-all /usr/lib/wine";

export const LINUX_ARM64: ForeignSystem = {
  name: "Linux arm64",
  runtime: "linux-arm64-glibc",
  command: "qemu-aarch64 /opt/linux-arm64-glibc/package/deno",
  program: `/serf/${ENTRY}`,
  preparation: "true",
};

export const STATIC_ARM64: ForeignSystem = {
  ...LINUX_ARM64,
  name: "Linux arm64 (static)",
  command: "qemu-aarch64 /opt/linux-arm64-glibc/static-deno",
  staticTarget: ARM64_LINUX,
};

export const WINDOWS: ForeignSystem = {
  name: "Windows",
  runtime: "win32-x64",
  command: `${WINE}/wine64 /opt/win32-x64/package/deno.exe`,
  program: `Z:\\serf\\${ENTRY}`,
  // `wineserver --wait` waits until wine has written its registry. Without the registry, wine finds no program.
  // If an earlier attempt was interrupted, wine cannot complete the directory that it left.
  preparation: `rm -rf /root/.wine && ${WINE}/wine64 wineboot --init && ${WINE}/wineserver --wait`,
};

/** The directory of our bundled program in the Debian system. */
const BUNDLE = `${DEBIAN_ROOT}/serf`;

/** Deno's options for the bundled program. An executable from `deno compile` has them built in. */
const OPTIONS = "run --quiet --allow-all --unstable-net --no-config --no-lock --no-npm";

/** Test files can run side by side, but share the bundle and wine's files. The lock ends with this process. */
let lock: Deno.FsFile | undefined;

/**
 * Writes an executable that runs our program on an emulated system. The program uses this machine's network. When the
 * executable is killed, all processes of the emulator end too.
 *
 * @param directory the directory of the executable.
 * @returns the path of the executable.
 */
export async function foreignSerf(system: ForeignSystem, directory: string): Promise<string> {
  lock ??= await Deno.open(`${DEBIAN_ROOT}.lock`, { create: true, write: true });
  await lock.lock(true);
  // The Debian system outlives this run, and can have the bundle of another commit.
  await Deno.remove(BUNDLE, { recursive: true }).catch(() => {});
  await bundle(ROOT, BUNDLE);
  await packEngine(BUNDLE);
  const runtime = `${DEBIAN_ROOT}/opt/${system.runtime}`;
  if (!await Deno.stat(runtime).then(() => true, () => false)) {
    await installRuntime(system, directory, runtime);
  }
  if (system.staticTarget !== undefined) await linkRuntime(runtime, system.staticTarget);
  const file = `${directory}/serf-${system.runtime}`;
  const program = `#!/bin/sh\n${inDebian(`${system.command} ${OPTIONS}`)} '${system.program}' "$@"\n`;
  await Deno.writeTextFile(file, program, { mode: 0o755 });
  return file;
}

/**
 * Each command runs in its own PID namespace, so a shared wineserver would send signals to the wrong processes. A private
 * /run/user/0, where wineserver puts its socket, gives each command its own server.
 * @returns a shell command that runs `command` and its arguments in the Debian system.
 */
function inDebian(command: string): string {
  return `export PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root DENO_DIR=/tmp/deno NO_COLOR=1
exec unshare --mount --pid --fork --kill-child sh -c '
  root=$1 && shift &&
  mount --rbind /dev "$root/dev" && mount -t proc proc "$root/proc" &&
  mkdir -p "$root/run/user" && mount -t tmpfs tmpfs "$root/run/user" && mkdir -m 700 "$root/run/user/0" &&
  exec chroot "$root" ${command} "$@"
' serf "${DEBIAN_ROOT}"`;
}

async function linkRuntime(runtime: string, target: string): Promise<void> {
  const linked = await linkStatically(
    await Deno.readFile(`${runtime}/package/deno`),
    await Toolchain.find(target),
  );
  // The emulator has small pages, so only the headers can show that larger pages would work.
  const segments = new ElfFile(linked).segments(PT.LOAD);
  for (const { address, offset } of segments) equal((address - offset) % 0x10000, 0);
  equal((segments.at(-1)!.address + segments.at(-1)!.memoryBytes) % 0x10000, 0);
  ok(!segments.some(({ isWritable, isExecutable }) => isWritable && isExecutable));
  await Deno.writeFile(`${runtime}/static-deno`, linked, { mode: 0o755 });
}

async function installRuntime(system: ForeignSystem, directory: string, target: string): Promise<void> {
  const prepared = await runCommand("/bin/sh", ["-c", inDebian(`sh -c "${system.preparation}"`)], {
    env: Deno.env.toObject(),
    timeoutMs: 600_000,
  });
  ok(prepared.code === 0, `${system.name} cannot be prepared: ${prepared.stderr}`);
  const archive = `@deno/${system.runtime}@${Deno.version.deno}`;
  // The directory gets its final name last, so that an interrupted download leaves no incomplete runtime there.
  const script = `name=$(npm pack --silent "$1") && mkdir runtime && tar -xzf "$name" -C runtime &&
    chmod +x runtime/package/deno* && mv runtime "$2"`;
  const { code, stderr } = await runCommand("/bin/sh", ["-c", script, "install", archive, target], {
    cwd: directory,
    env: Deno.env.toObject(),
    timeoutMs: 600_000,
  });
  ok(code === 0, `${archive} cannot be installed: ${stderr}`);
}
