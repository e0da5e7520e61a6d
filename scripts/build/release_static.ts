/**
 * Adds this machine's static archive and its relinking archive to `dist/release`. The release workflow runs this script in a
 * Debian 12 container. Unlike `deno task release`, it fails if an archive cannot be created, or if the license notices
 * are incomplete.
 */
import { ROOT } from "../support/root.ts";
import { requireNotices } from "./notices/notices_file.ts";
import { packRelinkFiles, releaseStatic } from "./static_archive.ts";

requireNotices(ROOT);
const { target } = Deno.build;
const archives = [await releaseStatic(ROOT, target, false), await packRelinkFiles(ROOT, target)];
await Deno.mkdir(`${ROOT}/dist/release`, { recursive: true });
for (const [name, bytes] of archives) {
  await Deno.writeFile(`${ROOT}/dist/release/${name}`, bytes);
  console.log(`${ROOT}/dist/release/${name}`);
}
