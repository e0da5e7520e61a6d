/**
 * The `_relink` archive must hold what packaging/glibc_notice.txt promises. apt downloads from a local repository here,
 * because Debian's mirrors drop a source package once it is superseded.
 */
import { createHash } from "node:crypto";
import { zipSync } from "fflate";
import { RELEASE } from "../../lib/version.ts";
import { installedGlibc, packRelinkFiles } from "../../scripts/build/static_archive.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { deepEqual, equal, match, ok, rejects } from "../support/assert.ts";
import { needing, program } from "../support/capabilities.ts";
import { inFolder, shell } from "../support/installation.ts";

const { target } = Deno.build;
const TOOLS = [program("apt-get"), program("gcc"), program("git")];
const RUNTIME = "the original runtime";
/** Unless it is given a version, apt chooses the newest. */
const NEWER_GLIBC = "99.0-1";

/** The files of a source package. In the local repository, each file contains its own name. */
function sourceFiles(version: string): string[] {
  const upstream = version.split("-")[0];
  return [`glibc_${version}.debian.tar.xz`, `glibc_${version}.dsc`, `glibc_${upstream}.orig.tar.xz`];
}

/** Creates a repository with these versions of glibc's source package. @returns the path of a config file for apt. */
async function createRepository(folder: string, versions: readonly string[]): Promise<string> {
  await Deno.mkdir(`${folder}/lists/partial`, { recursive: true });
  let index = "";
  for (const version of versions) {
    index += `Package: glibc\nBinary: libc6\nVersion: ${version}\nChecksums-Sha256:\n`;
    for (const name of sourceFiles(version)) {
      await Deno.writeTextFile(`${folder}/${name}`, name);
      index += ` ${createHash("sha256").update(name).digest("hex")} ${name.length} ${name}\n`;
    }
    index += "\n";
  }
  await Deno.writeTextFile(`${folder}/Sources`, index);
  await Deno.writeTextFile(`${folder}/sources.list`, `deb-src [trusted=yes] copy:${folder} ./\n`);
  // `Dir::Etc` also hides this machine's sources and update hooks.
  const config = `Dir::Etc "${folder}"; Dir::Cache "${folder}"; Dir::State::Lists "${folder}/lists";\n`;
  await Deno.writeTextFile(`${folder}/config`, config);
  await shell(folder, "apt-get update", { APT_CONFIG: `${folder}/config` });
  return `${folder}/config`;
}

/** Packs the archive as the release workflow does, with the runtime from Deno's cache. */
async function pack(folder: string, glibcVersions: readonly string[]): Promise<[string, Uint8Array]> {
  const downloads = `${folder}/deno/dl/release/v${Deno.version.deno}`;
  await Deno.mkdir(downloads, { recursive: true });
  const zip = zipSync({ denort: new TextEncoder().encode(RUNTIME) });
  await Deno.writeFile(`${downloads}/denort-${target}.zip`, zip);
  const variables = {
    APT_CONFIG: await createRepository(`${folder}/apt`, glibcVersions),
    DENO_DIR: `${folder}/deno`,
    DENORT_BIN: "",
  };
  const before = Deno.env.toObject();
  for (const [name, value] of Object.entries(variables)) Deno.env.set(name, value);
  try {
    return await packRelinkFiles(ROOT, target);
  } finally {
    for (const name of Object.keys(variables)) {
      if (name in before) Deno.env.set(name, before[name]!);
      else Deno.env.delete(name);
    }
  }
}

function sortedLines(text: string): string[] {
  return text.trimEnd().split("\n").sort();
}

Deno.test(
  needing(TOOLS, "the relink archive has glibc's source package, our source code and the original runtime"),
  () =>
    inFolder(async (folder) => {
      const { sourceVersion } = await installedGlibc(target);
      const [name, bytes] = await pack(folder, [sourceVersion, NEWER_GLIBC]);
      match(name, new RegExp(`^serf_${RELEASE}_linux_(?:amd|arm)64_relink\\.tar\\.gz$`));
      await Deno.writeFile(`${folder}/${name}`, bytes);
      await shell(folder, `tar -xf ${name}`);
      const unpacked = `${folder}/${name.replace(".tar.gz", "")}`;
      const read = (path: string) => Deno.readTextFileSync(`${unpacked}/${path}`);

      const glibcFiles = sourceFiles(sourceVersion);
      deepEqual(
        sortedLines(await shell(unpacked, "ls -A")),
        ["README", "THIRD_PARTY_LICENSES", "denort", "serf.tar", ...glibcFiles].sort(),
      );
      deepEqual(glibcFiles.map(read), glibcFiles);
      equal(read("denort"), RUNTIME);
      equal(Deno.statSync(`${unpacked}/denort`).mode! & 0o111, 0o111);
      ok(
        read("THIRD_PARTY_LICENSES").startsWith(
          Deno.readTextFileSync(`${ROOT}/packaging/THIRD_PARTY_LICENSES`),
        ),
      );

      const readme = read("README");
      for (const text of [name, `glibc ${sourceVersion}.`, Deno.version.deno]) {
        ok(readme.includes(text), text);
      }
      deepEqual(readme.match(/@[A-Z]+@/g), null);
      // Runs the README's last step up to the build, which needs a real runtime.
      const [, unpack, runtime] = /^ +(tar [^]*?)DENORT_BIN=(\S+) .*task build --static$/m.exec(readme)!;
      equal(await shell(unpacked, `${unpack} cat ${runtime}`), RUNTIME);
      deepEqual(
        sortedLines(await shell(`${unpacked}/serf`, "find . ! -type d -printf '%P\\n'")),
        sortedLines(await shell(ROOT, "git ls-tree -r --name-only HEAD")),
      );
    }),
);

Deno.test(
  needing(TOOLS, "no relink archive is created if apt only has the source of another glibc version"),
  () => inFolder((folder) => rejects(pack(folder, [NEWER_GLIBC]), /^BuildError: apt-get failed: [^]*glibc/)),
);
