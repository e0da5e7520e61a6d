/** Creates the RPM package of a release. It has the files and the behaviour of the Debian package. */
import { BuildError, run } from "./executable/run.ts";
import {
  DATA,
  DOCUMENTATION,
  fillIn,
  packageVersion,
  placed,
  readAgentFunctions,
  TIME,
  write,
} from "./package_files.ts";
import type { ReleaseFile } from "./release_archive.ts";

const LICENSES = "usr/share/licenses/serf";

/** The install paths that differ between RPM-based systems and Debian. */
const PLACES: Readonly<Record<string, string>> = {
  "completions/_serf": "usr/share/zsh/site-functions/_serf",
  "LICENSE": `${LICENSES}/LICENSE`,
  "THIRD_PARTY_LICENSES": `${LICENSES}/THIRD_PARTY_LICENSES`,
  // The Debian package cannot ship this file, because Debian's tools use presets to enable a new unit.
  "serf.preset": "usr/lib/systemd/system-preset/80-serf.preset",
};

/** Such as `serf-1.9.0-1.x86_64.rpm`; undefined if the target is not Linux. */
export function rpmName(release: string, target: string): string | undefined {
  return target.includes("linux") ? `serf-${release}-1.${processorOf(target)}.rpm` : undefined;
}

function processorOf(target: string): string {
  return target.split("-")[0]!;
}

/**
 * @param files the content of the release's archive.
 * @param compression tests pass "none", which makes packing and installing much faster.
 * @returns the package. It depends only on the arguments and the sources.
 * @throws {BuildError} if `rpmbuild` fails.
 */
export async function packRpm(
  root: string,
  release: string,
  target: string,
  files: readonly ReleaseFile[],
  compression: "xz" | "none" = "xz",
): Promise<Uint8Array> {
  const directory = await Deno.makeTempDir();
  try {
    const preset = await Deno.readFile(`${root}/packaging/rpm/serf.preset`);
    const installed = placed([...files, { path: "serf.preset", bytes: preset, mode: 0o644 }], PLACES);
    for (const file of installed) await write(`${directory}/tree`, file);
    await Deno.writeTextFile(`${directory}/serf.spec`, await specOf(root, release, installed));
    const macros = [
      `_topdir ${directory}`,
      `_binary_payload ${compression === "xz" ? "w1.xzdio" : "w0.gzdio"}`,
      "_rpmfilename serf.rpm",
      "_buildhost localhost",
      "use_source_date_epoch_as_buildtime 1",
      "clamp_mtime_to_source_date_epoch 1",
    ];
    const args = [
      "-bb",
      `--target=${processorOf(target)}-linux`,
      ...macros.flatMap((text) => ["--define", text]),
    ];
    const outcome = await run(directory, "rpmbuild", [...args, "serf.spec"], { SOURCE_DATE_EPOCH: TIME })
      .catch((cause) => {
        throw new BuildError("building an RPM package requires rpmbuild. Install the rpm package", { cause });
      });
    if (!outcome.ok) throw new BuildError(`rpmbuild failed:\n${outcome.text}`);
    return await Deno.readFile(`${directory}/RPMS/serf.rpm`);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

async function specOf(root: string, release: string, installed: readonly ReleaseFile[]): Promise<string> {
  // The template lists these folders as a whole.
  const folders = [DOCUMENTATION, LICENSES, DATA];
  const listed = installed.filter(({ path }) => !folders.some((folder) => path.startsWith(`${folder}/`)))
    .map(({ path }) => `${path.startsWith("etc/") ? "%config(noreplace) " : ""}/${path}`);
  return fillIn(await Deno.readTextFile(`${root}/packaging/rpm/serf.spec`), {
    VERSION: packageVersion(release),
    FILES: listed.join("\n"),
    // A single percent sign would begin a macro.
    "#AGENTS#\n": (await readAgentFunctions(root)).replaceAll("%", "%%"),
  });
}
