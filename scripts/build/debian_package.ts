/** Creates the Debian package for a release. It replaces Debian's own `serf` package. */
import { createHash } from "node:crypto";
import { BuildError, run } from "./executable/run.ts";
import { fillIn, packageVersion, placed, readAgentFunctions, TIME, write } from "./package_files.ts";
import type { ReleaseFile } from "./release_archive.ts";

/** Maps each build target to its Debian architecture name. */
const ARCHITECTURES: Readonly<Record<string, string>> = {
  "x86_64-unknown-linux-gnu": "amd64",
  "aarch64-unknown-linux-gnu": "arm64",
};

const CONTROL_FILES = ["control", "conffiles", "postinst", "prerm", "postrm"];

const LINTIAN_OVERRIDES: ReleaseFile = {
  path: "usr/share/lintian/overrides/serf",
  mode: 0o644,
  bytes: new TextEncoder().encode(
    `# Deno's runtime keeps its symbol table on purpose. Stripping the finished
# executable would damage the program that "deno compile" appended to it.
serf: unstripped-binary-or-object *usr/bin/serf*
`,
  ),
};

/** The file name of the package, such as `serf_1.0.0_amd64.deb`; undefined if Debian does not run on the target. */
export function packageName(release: string, target: string): string | undefined {
  const architecture = ARCHITECTURES[target];
  return architecture === undefined ? undefined : `serf_${release}_${architecture}.deb`;
}

/**
 * Creates the Debian package of a release.
 *
 * @param files the content of the release's archive.
 * @param compression tests pass "none", which makes packing and installing much faster.
 * @returns the package. It depends only on the arguments, the sources, `DEBFULLNAME` and `DEBEMAIL`.
 * @throws {BuildError} if `dpkg-deb` fails.
 */
export async function packDebian(
  root: string,
  release: string,
  target: string,
  files: readonly ReleaseFile[],
  compression: "xz" | "none" = "xz",
): Promise<Uint8Array> {
  const directory = await Deno.makeTempDir();
  try {
    const tree = `${directory}/tree`;
    const values = await templateValues(root, release, target, files);
    const installed = [
      ...placed([...files, await fromTemplate(root, "changelog", values)]),
      LINTIAN_OVERRIDES,
    ];
    for (const file of installed) await write(tree, file);
    for (const name of CONTROL_FILES) await write(`${tree}/DEBIAN`, await fromTemplate(root, name, values));
    await write(`${tree}/DEBIAN`, { path: "md5sums", bytes: md5sums(installed), mode: 0o644 });
    const result = `${directory}/serf.deb`;
    // Debian 11 cannot read zstd. Higher levels of xz take minutes. The output depends on the number of threads.
    const options = ["--build", "--root-owner-group", `-Z${compression}`, "-z1", "--threads-max=1"];
    const outcome = await run(directory, "dpkg-deb", [...options, tree, result], { SOURCE_DATE_EPOCH: TIME })
      .catch((cause) => {
        throw new BuildError("building a Debian package requires dpkg-deb. Install the dpkg package", {
          cause,
        });
      });
    if (!outcome.ok) throw new BuildError(`dpkg-deb failed:\n${outcome.text}`);
    return await Deno.readFile(result);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

/** Reads a template from `packaging/debian`, and fills in its placeholders from `values`. */
async function fromTemplate(
  root: string,
  path: string,
  values: Readonly<Record<string, string>>,
): Promise<ReleaseFile> {
  const template = await Deno.readTextFile(`${root}/packaging/debian/${path}`);
  const text = fillIn(template, values);
  return { path, bytes: new TextEncoder().encode(text), mode: text.startsWith("#!") ? 0o755 : 0o644 };
}

async function templateValues(
  root: string,
  release: string,
  target: string,
  files: readonly ReleaseFile[],
): Promise<Record<string, string>> {
  const [, day] = /^## \S+ - ([\d-]+)$/m.exec(await Deno.readTextFile(`${root}/CHANGELOG.md`))!;
  return {
    VERSION: packageVersion(release),
    ARCHITECTURE: ARCHITECTURES[target]!,
    SIZE: String(Math.ceil(files.reduce((sum, { bytes }) => sum + bytes.length, 0) / 1024)),
    MAINTAINER: maintainerOf(Deno.env.toObject()),
    DATE: new Date(day!).toUTCString().replace("GMT", "+0000"),
    "#AGENTS#\n": await readAgentFunctions(root),
  };
}

/** As with Debian's tools, `DEBEMAIL` can have the form `NAME <ADDRESS>`. The default address is a placeholder. */
export function maintainerOf({ DEBFULLNAME, DEBEMAIL }: Readonly<Record<string, string>>): string {
  const [, name, address] = /^(.*?) *<(.+)>$/.exec(DEBEMAIL ?? "") ?? [];
  return `${DEBFULLNAME || name || "Local build"} <${address || DEBEMAIL || "nobody@example.org"}>`;
}

/** Lists the MD5 hashes of the files in the format of `md5sum`. `dpkg --verify` reads this list. */
function md5sums(files: readonly ReleaseFile[]): Uint8Array {
  const lines = files.filter(({ path }) => !path.startsWith("etc/"))
    .map(({ path, bytes }) => `${createHash("md5").update(bytes).digest("hex")}  ${path}\n`);
  return new TextEncoder().encode(lines.join(""));
}
