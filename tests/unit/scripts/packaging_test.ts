/** The files that are installed with the program, and the release archives. */
import { Buffer } from "node:buffer";
import { unzipSync } from "fflate";
import { deepEqual, equal, ok } from "../../support/assert.ts";
import { needing, program } from "../../support/capabilities.ts";
import { MANUAL_FILES } from "../../support/documents.ts";
import { Agent } from "../../../lib/agent/agent.ts";
import { readSettings, resolveConfig } from "../../../lib/agent/config/config_validate.ts";
import { FakePlatform } from "../../support/fakes/platform.ts";
import { maintainerOf, packageName, packDebian } from "../../../scripts/build/debian_package.ts";
import {
  archiveNames,
  packRelease,
  packXz,
  readReleaseFiles,
  sumsOf,
  templateUnit,
} from "../../../scripts/build/release_archive.ts";
import { ROOT } from "../../../scripts/support/root.ts";
import { RELEASE } from "../../../lib/version.ts";
import { executableFor, TARGETS } from "../../../scripts/build/targets.ts";

const EXAMPLE = Deno.readTextFileSync(`${ROOT}/packaging/serf.json.example`);
const UNIT = Deno.readTextFileSync(`${ROOT}/packaging/serf.service`);

const UNIT_FILES = [
  "needrestart.conf",
  "serf.service",
  "serf@.service",
  "serf.service.d/10-strict.conf",
  "serf.service.d/20-handlers.conf",
];

function exampleAgent(text: string) {
  const platform = new FakePlatform({
    files: { "/etc/serf/serf.json": text },
    interfaces: [{ interfaceName: "eth0", host: "10.0.0.1", prefixLength: 24 }],
  });
  platform.files.worldReadable.add("/etc/serf/serf.json");
  const notices: string[] = [];
  const notice = (line: string) => void notices.push(line);
  const settings = readSettings({ configPaths: ["/etc/serf/"] }, platform, notice);
  return { notices, platform, config: resolveConfig(settings, platform, notice) };
}

Deno.test("serf.json.example is a valid configuration without secrets, so every user may read it", async () => {
  const { notices, config } = exampleAgent(EXAMPLE);
  equal((await config).nodeName, "host", "each host that copies the file has a name of its own");
  deepEqual(notices, []);
});

Deno.test("serf.json.example: an agent starts with it as it is", async () => {
  const { config, platform } = exampleAgent(EXAMPLE);
  const agent = await Agent.create(await config, platform);
  equal(agent.serf.state, "alive");
  agent.shutdown();
});

Deno.test("serf.service starts, reloads and stops the agent with the right signals", () => {
  const setting = (name: string) =>
    UNIT.split("\n").filter((line) => line.startsWith(`${name}=`)).map((line) => line.slice(name.length + 1));
  deepEqual(setting("ExecStart"), [
    "/usr/bin/serf agent -config-dir=/etc/serf/ -history=/var/lib/serf/history",
  ]);
  deepEqual(setting("StateDirectory"), ["serf"]);
  equal(setting("ExecReload")[0], "/usr/bin/serf validate -config-dir=/etc/serf/");
  deepEqual(setting("KillSignal"), ["SIGINT"]);
  deepEqual(setting("RestartKillSignal"), ["SIGTERM"]);
  deepEqual(setting("Restart"), ["on-failure"]);
  deepEqual(setting("RestartPreventExitStatus"), ["78"]);
  deepEqual(setting("SystemCallErrorNumber"), ["EPERM"]);
  // systemd creates /etc/serf if it does not exist, so that an agent without a configuration can start.
  deepEqual(setting("ConfigurationDirectory"), ["serf"]);
});

Deno.test("serf@.service shares no directory with the plain service, and differs in nothing else", () => {
  const settings = (unit: string) => unit.split("\n").filter((line) => !line.startsWith("#"));
  deepEqual(settings(templateUnit(UNIT)).filter((line) => !settings(UNIT).includes(line)), [
    "Description=Serf agent of the cluster %i",
    "AssertPathExists=/etc/serf@%i/cluster.json",
    "ConfigurationDirectory=serf@%i",
    "StateDirectory=serf@%i",
    "RuntimeDirectory=serf@%i",
    "ExecStart=/usr/bin/serf agent -cluster=%i -config-dir=/etc/serf@%i/ -history=/var/lib/serf@%i/history",
    "ExecReload=/usr/bin/serf validate -config-dir=/etc/serf@%i/",
  ]);
});

/**
 * Returns what systemd-analyze reports about a unit. The tool also reports on the host's own units, which can affect
 * its exit code too, so only the lines that name our unit count.
 *
 * @param neighbor the text of `other.service`, which stands in for one of the host's units.
 */
async function unitProblems(unit: string, neighbor = ""): Promise<string[]> {
  const directory = await Deno.makeTempDir();
  try {
    const file = `${directory}/serf-example.service`;
    // The tool requires the unit's program to exist.
    await Deno.writeTextFile(file, unit.replaceAll("/usr/bin/serf", "/bin/sh"));
    await Deno.writeTextFile(`${directory}/other.service`, neighbor);
    const args = ["verify", "--man=no", file];
    const { stderr } = await new Deno.Command("systemd-analyze", { args, stdin: "null" }).output();
    // systemd 253 and older do not support exponential backoff between restarts.
    const isExpected = (line: string) => /Unknown key.* '(RestartSteps|RestartMaxDelaySec)'/.test(line);
    return new TextDecoder().decode(stderr).split("\n")
      .filter((line) => line.includes("serf-example.service") && !isExpected(line));
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

const VERIFY_TEST = needing(
  [program("systemd-analyze")],
  "systemd accepts serf.service, even if other units have warnings",
);

Deno.test(VERIFY_TEST, async () => {
  deepEqual(await unitProblems(UNIT), []);
  const neighbor = "[Service]\nExecStart=/bin/sh\nNoSuchKey=1\n";
  deepEqual(await unitProblems(`${UNIT}[Unit]\nWants=other.service\n`, neighbor), []);
  for (const mistake of ["NoSuchKey=1", "Restart=sometimes", "ExecStart=/bin/sh"]) {
    ok((await unitProblems(`${UNIT}[Service]\n${mistake}\n`)).length > 0, mistake);
  }
});

Deno.test("packRelease() packs all installed files with their modes, reproducibly", async () => {
  const directory = await Deno.makeTempDir();
  try {
    const binary = `${directory}/binary`;
    await Deno.writeTextFile(binary, "#!/bin/sh\n", { mode: 0o600 });
    const archives = TARGETS.flatMap((target) =>
      archiveNames("1.2.3", target).map((name) => ({ target, name }))
    );
    for (const { target, name } of archives) {
      await Deno.utime(binary, 1, 1);
      const archive = packRelease(await readReleaseFiles(ROOT, target, binary), name);
      await Deno.utime(binary, 2_000_000_000, 2_000_000_000);
      const again = packRelease(await readReleaseFiles(ROOT, target, binary), name);
      equal(Buffer.compare(again, archive), 0);
      const expected = [
        "CHANGELOG.md",
        "CONTRIBUTING.md",
        "LICENSE",
        "README.md",
        "SECURITY.md",
        ...MANUAL_FILES,
        "completions/_serf",
        "completions/serf.bash",
        "completions/serf.fish",
        "grafana.json",
        "kubernetes.yaml",
        executableFor(target),
        "prometheus-alerts.yml",
        "serf.1",
        "serf.json.example",
        "THIRD_PARTY_LICENSES",
        ...target.includes("linux") ? UNIT_FILES : [],
      ].sort();
      if (name.endsWith(".tar.gz")) {
        await unpacksTo(archive, `${directory}/${target}`, name.replace(".tar.gz", ""), expected);
        continue;
      }
      const modes = modesOf(archive);
      deepEqual([...modes.keys()].sort(), expected);
      for (const [path, mode] of modes) equal(mode, path === executableFor(target) ? 0o100755 : 0o100644);
      equal(new TextDecoder().decode(unzipSync(archive)[executableFor(target)]), "#!/bin/sh\n");
    }
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});

Deno.test({
  ...needing([program("xz")], "packXz() packs the same folder as packRelease()"),
  fn: async () => {
    const directory = await Deno.makeTempDir();
    try {
      const bytes = new TextEncoder().encode("#!/bin/sh\n");
      const files = [{ path: "serf", bytes, mode: 0o755 }, { path: "serf.1", bytes, mode: 0o644 }];
      await unpacksTo(await packXz(files, "serf_1.tar.xz"), `${directory}/out`, "serf_1", ["serf", "serf.1"]);
    } finally {
      await Deno.remove(directory, { recursive: true });
    }
  },
});

/** Unpacks an archive with tar, as users do. It has one folder, in which `serf` is executable. */
async function unpacksTo(archive: Uint8Array, directory: string, folder: string, expected: string[]) {
  await Deno.mkdir(directory);
  await Deno.writeFile(`${directory}/archive`, archive);
  const { success, stderr } = await new Deno.Command("tar", { args: ["-xpf", "archive"], cwd: directory })
    .output();
  equal(new TextDecoder().decode(stderr), "");
  ok(success);
  deepEqual(Array.from(Deno.readDirSync(directory), ({ name }) => name).sort(), ["archive", folder]);
  deepEqual(filesBelow(`${directory}/${folder}`).sort(), expected);
  equal(await Deno.readTextFile(`${directory}/${folder}/serf`), "#!/bin/sh\n");
  equal((await Deno.stat(`${directory}/${folder}/serf`)).mode! & 0o777, 0o755);
  equal((await Deno.stat(`${directory}/${folder}/serf.1`)).mode! & 0o777, 0o644);
}

Deno.test({
  ...needing([program("dpkg-deb")], "packDebian() packs all files with their modes, reproducibly"),
  fn: async () => {
    const target = "aarch64-unknown-linux-gnu";
    const directory = await Deno.makeTempDir();
    const umask = Deno.umask();
    try {
      await Deno.writeTextFile(`${directory}/binary`, "x");
      const files = await readReleaseFiles(ROOT, target, `${directory}/binary`);
      const first = await packDebian(ROOT, "1.2.0-rc1", target, files);
      Deno.umask(0o077);
      ok((await packDebian(ROOT, "1.2.0-rc1", target, files)).toString() === first.toString());
      await Deno.writeFile(`${directory}/deb`, first);
      equal(
        dpkgDeb("-f", `${directory}/deb`, "Version", "Architecture"),
        "Version: 1.2.0~rc1\nArchitecture: arm64\n",
      );
      const members = new TextDecoder("latin1").decode(first);
      ok(members.includes("data.tar.xz") && members.includes("control.tar.xz"), "Debian 11 cannot read zstd");
      const listed = dpkgDeb("-c", `${directory}/deb`).split("\n")
        .map((line) => line.split(/\s+/)).map(([mode, owner, , , , path]) => `${mode} ${owner} ${path}`);
      for (
        const line of [
          "-rwxr-xr-x root/root ./usr/bin/serf",
          "-rw-r--r-- root/root ./usr/lib/systemd/system/serf.service",
          "-rw-r--r-- root/root ./usr/lib/systemd/system/serf@.service",
          "-rw-r--r-- root/root ./etc/serf/serf.json.example",
          "-rw-r--r-- root/root ./usr/share/doc/serf/copyright",
          "-rw-r--r-- root/root ./usr/share/doc/serf/changelog.gz",
          "-rw-r--r-- root/root ./usr/share/lintian/overrides/serf",
          "-rw-r--r-- root/root ./usr/share/man/man1/serf.1.gz",
          "drwxr-xr-x root/root ./etc/serf/",
        ]
      ) ok(listed.includes(line), listed.join("\n"));
    } finally {
      Deno.umask(umask);
      await Deno.remove(directory, { recursive: true });
    }
  },
});

function dpkgDeb(...args: string[]): string {
  return new TextDecoder().decode(new Deno.Command("dpkg-deb", { args }).outputSync().stdout);
}

Deno.test("packageName() uses Debian's names of architectures, and no tilde", () => {
  deepEqual(TARGETS.map((target) => packageName("1.2.0-rc1", target)), [
    "serf_1.2.0-rc1_amd64.deb",
    "serf_1.2.0-rc1_arm64.deb",
    ...[undefined, undefined, undefined, undefined],
  ]);
});

Deno.test("archiveNames() uses Go's names for operating systems and processors", () => {
  deepEqual(TARGETS.map((target) => archiveNames("1.2.3", target)), [
    ["serf_1.2.3_linux_amd64.zip", "serf_1.2.3_linux_amd64.tar.gz"],
    ["serf_1.2.3_linux_arm64.zip", "serf_1.2.3_linux_arm64.tar.gz"],
    ["serf_1.2.3_darwin_amd64.zip", "serf_1.2.3_darwin_amd64.tar.gz"],
    ["serf_1.2.3_darwin_arm64.zip", "serf_1.2.3_darwin_arm64.tar.gz"],
    ["serf_1.2.3_windows_amd64.zip"],
    ["serf_1.2.3_windows_arm64.zip"],
  ]);
});

Deno.test("sumsOf() writes the format of sha256sum", async () => {
  const directory = await Deno.makeTempDir();
  try {
    const archives = new Map([["a.zip", Uint8Array.of(1, 2)], ["b.zip", Uint8Array.of(3)]]);
    for (const [name, bytes] of archives) await Deno.writeFile(`${directory}/${name}`, bytes);
    await Deno.writeTextFile(`${directory}/SHA256SUMS`, await sumsOf(archives));
    equal(await sumsHold(directory), true);
    await Deno.writeFile(`${directory}/b.zip`, Uint8Array.of(4));
    equal(await sumsHold(directory), false);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});

/** The Unix modes in the central directory of an archive. */
function modesOf(archive: Uint8Array): Map<string, number> {
  const view = new DataView(archive.buffer, archive.byteOffset, archive.byteLength);
  const end = archive.length - 22; // of an archive without a comment
  const modes = new Map<string, number>();
  let at = view.getUint32(end + 16, true);
  for (let count = view.getUint16(end + 10, true); count > 0; count--) {
    const nameBytes = view.getUint16(at + 28, true);
    const name = new TextDecoder().decode(archive.subarray(at + 46, at + 46 + nameBytes));
    modes.set(name, view.getUint32(at + 38, true) >>> 16);
    at += 46 + nameBytes + view.getUint16(at + 30, true) + view.getUint16(at + 32, true);
  }
  return modes;
}

Deno.test("package.json and deno.json have the version of the release", () => {
  for (const file of ["package.json", "deno.json"]) {
    equal(JSON.parse(Deno.readTextFileSync(`${ROOT}/${file}`)).version, RELEASE, file);
  }
});

Deno.test("THIRD_PARTY_LICENSES names every library in the program", () => {
  const notices = Deno.readTextFileSync(`${ROOT}/packaging/THIRD_PARTY_LICENSES`);
  const { imports } = JSON.parse(Deno.readTextFileSync(`${ROOT}/deno.json`)) as {
    imports: Record<string, string>;
  };
  const sources = filesBelow(`${ROOT}/lib`).map((file) => Deno.readTextFileSync(`${ROOT}/lib/${file}`))
    .join();
  const loaded = Object.keys(imports).filter((name) =>
    sources.includes(`"${imports[name]}"`) || sources.includes(`"${imports[name]}/`)
  );
  ok(loaded.includes("re2js") && !loaded.includes("fast-check"));
  deepEqual(loaded.filter((name) => !notices.includes(`\n${name}\n    Copyright`)), []);
});

Deno.test("executableFor() adds .exe for Windows", () => {
  equal(executableFor("x86_64-pc-windows-msvc"), "serf.exe");
  equal(executableFor("x86_64-unknown-linux-gnu"), "serf");
});

function filesBelow(folder: string, prefix = ""): string[] {
  return [...Deno.readDirSync(`${folder}/${prefix}`)].flatMap((entry) =>
    entry.isDirectory ? filesBelow(folder, `${prefix}${entry.name}/`) : [`${prefix}${entry.name}`]
  ).sort();
}

/** Checks the archives as users do. Older versions of macOS have only shasum. */
async function sumsHold(folder: string): Promise<boolean> {
  const [command, ...options] = program("sha256sum").isPresent() ? ["sha256sum"] : ["shasum", "-a", "256"];
  const result = await new Deno.Command(command, {
    args: [...options, "--check", "--strict", "--quiet", "SHA256SUMS"],
    cwd: folder,
    stdin: "null",
    stdout: "null",
    stderr: "null",
  }).output();
  return result.success;
}

Deno.test("maintainerOf() reads the variables of Debian's tools", () => {
  equal(maintainerOf({ DEBFULLNAME: "A B", DEBEMAIL: "a@example.org" }), "A B <a@example.org>");
  equal(maintainerOf({ DEBEMAIL: "C D <c@example.org>" }), "C D <c@example.org>");
  equal(maintainerOf({ DEBFULLNAME: "", DEBEMAIL: "" }), "Local build <nobody@example.org>");
});

Deno.test("the workflow for releases refuses the fallback runtime, and attests only in public", async () => {
  const workflow = await Deno.readTextFile(`${ROOT}/.github/workflows/release.yml`);
  deepEqual(workflow.match(/task (?:release|build) \S*/g), ["task release --no-fallback"]);
  ok(/attest-build-provenance.*\n +if: .* == 'public'\n/.test(workflow));
});
