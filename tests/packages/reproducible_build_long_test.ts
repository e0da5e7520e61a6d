/** In the same environment, two builds of one commit give the same executable. See "Builds" in CONTRIBUTING.md. */
import { createHash } from "node:crypto";
import { output, run } from "../../scripts/build/executable/run.ts";
import { EXIT_UNREACHABLE } from "../../scripts/build/targets.ts";
import { runtimeVersion } from "../../scripts/check/runtime_version.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { OURS, STATIC } from "../lab/binaries.ts";
import { equal, ok } from "../support/assert.ts";

/** Files that a build creates. `.cache` is copied, so that the runtime is not downloaded again. */
const BUILT = ["build", "dist"];

const KINDS = { dynamic: { ours: OURS, flags: [] }, static: { ours: STATIC, flags: ["--static"] } };

for (const [kind, { ours, flags }] of Object.entries(KINDS)) {
  Deno.test(
    `reproducible build: a ${kind} build in another folder, with a space in its path, gives the same executable`,
    { ignore: ours === undefined },
    async () => {
      const given = identify(ours);
      const usual = await rebuild([Deno.execPath()], flags);
      ok(usual, "Deno's runtime could not be downloaded");
      const rebuilt = usual.runtime === given.runtime
        ? usual
        : await rebuild(["npx", "-y", `deno@${given.runtime}`], [...flags, "--no-fallback"]);
      if (rebuilt) {
        return equal(rebuilt.hash, given.hash, `another build of this commit differs from ${ours}`);
      }

      equal((await rebuild([Deno.execPath()], flags))?.hash, usual.hash, "two builds of this commit differ");
      // .ci/run repeats this line in its summary.
      console.log(
        `NOT VERIFIED: the ${kind} executable could not be rebuilt, because Deno's ${given.runtime} runtime ` +
          "could not be downloaded. Two builds of the checkout were compared instead.",
      );
    },
  );
}

/** Builds a copy of the checkout. @returns undefined if the runtime cannot be downloaded. */
async function rebuild([deno, ...args]: string[], flags: string[]) {
  const directory = await Deno.makeTempDir({ prefix: "sp ace " });
  try {
    const names = Array.from(Deno.readDirSync(ROOT), ({ name }) => name);
    await output(ROOT, "cp", ["-r", ...names.filter((name) => !BUILT.includes(name)), directory]);
    const { code, text } = await run(directory, deno, [...args, "task", "build", "--strict", ...flags]);
    if (code === EXIT_UNREACHABLE) return undefined;
    equal(code, 0, text);
    return identify(`${directory}/dist/serf`);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

function identify(file: string) {
  const bytes = Deno.readFileSync(file);
  return { runtime: runtimeVersion(bytes), hash: createHash("sha256").update(bytes).digest("hex") };
}
