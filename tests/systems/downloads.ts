/**
 * Downloads Debian's packages for the booted systems, which cannot reach a package server. The test files of one run
 * share the directory `$SERF_TEST_CACHE`, so the package lists and each package are downloaded only once.
 */
import { dirname } from "node:path";
import { runCommand } from "../lab/agents.ts";
import { ok } from "../support/assert.ts";
import { DEBIAN_ROOT } from "../support/foreign_system.ts";

/** Downloads one package of this machine's release to `path`. */
export function downloadPackage(name: string, path: string): Promise<void> {
  const download = `apt-get download ${name}`;
  return inCache(
    path,
    `test -e ${name}_*.deb || ${download} || { apt-get update; ${download}; }
    cp ${name}_*.deb ${path}`,
  );
}

/** Downloads packages of the booted systems' release, with their missing dependencies, into a new folder. */
export function downloadWithDependencies(names: string, folder: string): Promise<void> {
  // apt must not write to the root, which other tests are using.
  const apt =
    `chroot ${DEBIAN_ROOT} apt-get -qq -o Debug::NoLocking=1 -o Dir::State::lists=/mnt/lists -o Dir::Cache=/mnt`;
  const install = `install --download-only --no-install-recommends ${names}`;
  // --print-uris omits the files that apt already has, so it gets an empty directory.
  return inCache(
    folder,
    `mkdir -p lists archives empty ${folder}
    mount --bind . ${DEBIAN_ROOT}/mnt; mount --rbind /dev ${DEBIAN_ROOT}/dev
    test -e updated || { ${apt} update; touch updated; }
    ${apt} ${install}
    ${apt} -o Dir::Cache::archives=/mnt/empty --print-uris ${install} >needed
    while read -r _ file _; do cp "archives/$file" ${folder}; done <needed`,
  );
}

/** Runs a script in the cache, with a lock and its own mounts. A file that runs alone has its cache next to `target`. */
async function inCache(target: string, script: string): Promise<void> {
  const cwd = `${Deno.env.get("SERF_TEST_CACHE") ?? dirname(target)}/apt`;
  await Deno.mkdir(cwd, { recursive: true });
  const options = { cwd, env: Deno.env.toObject(), timeoutMs: 300_000 };
  const args = [".", "unshare", "--mount", "sh", "-ec", script];
  const { code, stdout, stderr } = await runCommand("/usr/bin/flock", args, options);
  ok(code === 0, `Debian's packages cannot be downloaded: ${stdout}${stderr}`);
}
