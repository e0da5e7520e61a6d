/**
 * Times the check that `serf app` makes before each rollout, for data that the next version would leave behind. The
 * application has written half as many files as its version has.
 *
 * ```
 * deno run --allow-all scripts/measure/app_files.ts [--sizes N,...]
 * ```
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { parseArgs } from "node:util";
import { AppError } from "../../lib/app/app.ts";
import { type DataContext, requireNoDataLeftBehind } from "../../lib/app/version_data.ts";
import { recordBuiltFiles } from "../../lib/app/written_files.ts";
import { createPlatform } from "../../lib/platform/deno_platform.ts";
import { count, markdownTable, median } from "./tables.ts";

const ROUNDS = 5;
/** The content of each file that the application has written. */
const WRITTEN: Readonly<Record<string, string | undefined>> = {
  "nothing": undefined,
  "uploads": "picture",
  "SQLite databases": "SQLite format 3\0".padEnd(512, "\0"),
};

async function checkMs(files: number, written: string | undefined): Promise<number> {
  const version = await Deno.makeTempDir();
  const platform = createPlatform();
  const write = (path: string, content: string) => {
    mkdirSync(dirname(`${version}/app/${path}`), { recursive: true });
    writeFileSync(`${version}/app/${path}`, content);
  };
  try {
    for (let index = 0; index < files; index++) write(`src/${index % 97}/${index % 13}/${index}.rb`, "code");
    await recordBuiltFiles(version, platform);
    for (let index = 0; written && index < files / 2; index++) write(`store/${index % 50}/${index}`, written);
    // The check needs nothing else of a deployment.
    const context = {
      app: "shop",
      caller: { say: () => {} },
      disposable: [],
      versions: { dataDirectory: `${version}/data` },
      platform,
    } as unknown as DataContext;
    const times: number[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      const startMs = performance.now();
      await requireNoDataLeftBehind(version, context).catch((error) => {
        if (!written || !(error instanceof AppError)) throw error;
      });
      times.push(performance.now() - startMs);
    }
    return median(times);
  } finally {
    await Deno.remove(version, { recursive: true });
  }
}

const { values } = parseArgs({ options: { sizes: { type: "string", default: "2000,20000" } } });
const sizes = values.sizes.split(",").map(Number);
const rows: string[][] = [];
for (const [what, content] of Object.entries(WRITTEN)) {
  const row = [what];
  for (const files of sizes) row.push(`${Math.round(await checkMs(files, content))} ms`);
  rows.push(row);
}
console.log(markdownTable(["written", ...sizes.map((files) => `${count(files)} files`)], rows));
