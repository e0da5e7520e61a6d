/** Two builds of one commit give the same executable. */
import { equal, ok } from "../support/assert.ts";
import { OURS, STATIC } from "../lab/binaries.ts";
import { ROOT } from "../../scripts/support/root.ts";

/** Files that a build creates. `.cache` is copied, so that the runtime is not downloaded again. */
const BUILT = ["build", "dist"];

const KINDS = { dynamic: { ours: OURS, flags: [] }, static: { ours: STATIC, flags: ["--static"] } };

for (const [kind, { ours, flags }] of Object.entries(KINDS)) {
  Deno.test(
    `reproducible build: a ${kind} build in another folder, with a space in its path, gives the same executable`,
    { ignore: ours === undefined },
    async () => {
      const directory = await Deno.makeTempDir({ prefix: "sp ace " });
      try {
        const sources = Array.from(Deno.readDirSync(ROOT), ({ name }) => name).filter((name) =>
          !BUILT.includes(name)
        );
        await execute("cp", ["-r", ...sources, directory], ROOT);
        await execute(Deno.execPath(), ["task", "--quiet", "build", "--strict", ...flags], directory);
        const [first, second] = await Promise.all([ours, `${directory}/dist/serf`].map(sha256));
        equal(second, first, `another build of this commit differs from ${ours}`);
      } finally {
        await Deno.remove(directory, { recursive: true });
      }
    },
  );
}

async function execute(command: string, args: string[], cwd: string): Promise<void> {
  const { success, stdout, stderr } = await new Deno.Command(command, { args, cwd, stdin: "null" }).output();
  const decode = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
  ok(success, `${command} failed:\n${decode(stdout)}${decode(stderr)}`);
}

async function sha256(file: string): Promise<string> {
  return new Uint8Array(await crypto.subtle.digest("SHA-256", await Deno.readFile(file))).toString();
}
