/** Compares the warnings about a signers file with what the real `ssh-keygen` accepts. */
import { findSignersProblem } from "../../lib/handlers/signatures/signers_file.ts";
import { DenoFiles } from "../../lib/platform/files/deno_files.ts";
import { equal, match, ok } from "../support/assert.ts";
import { inFolder, shell } from "../support/installation.ts";

const SIGN =
  "ssh-keygen -q -t ed25519 -N '' -C 'my laptop' -f key; ssh-keygen -q -Y sign -f key -n shop </dev/null >sig";
const VERIFY = `name=$(ssh-keygen -Y find-principals -s sig -f signers) &&
  ssh-keygen -Y verify -s sig -n shop -f signers -I "$name" </dev/null`;

/** Yields the line with a special space in place of, before and after each of its spaces and its two ends. */
function* withSpecialSpace(line: string) {
  for (const special of ["\u00a0", "\u3000"]) {
    for (const { index } of line.matchAll(/ /g)) {
      for (const text of [special, `${special} `, ` ${special}`]) {
        yield line.slice(0, index) + text + line.slice(index + 1);
      }
    }
    yield* [special + line, `${special} ${line}`, line + special];
  }
}

Deno.test("e2e: a special space in a signers file gets a warning only if ssh-keygen skips the line", () =>
  inFolder(async (cwd) => {
    await shell(cwd, SIGN);
    const key = (await Deno.readTextFile(`${cwd}/key.pub`)).trim();
    const lines = [
      `anna ${key}`,
      `"anna" namespaces="shop,a b" ${key}`,
      `anna ${key.replace(" my laptop", "")}`,
    ];
    const counts = { accepted: 0, skipped: 0 };
    for (const line of lines.flatMap((line) => [...withSpecialSpace(line)])) {
      await Deno.writeTextFile(`${cwd}/signers`, `${line}\n`);
      const { success } = await new Deno.Command("sh", { args: ["-c", VERIFY], cwd }).output();
      const problem = findSignersProblem(`${cwd}/signers`, new DenoFiles());
      if (success) equal(problem, undefined, JSON.stringify(line));
      else match(problem ?? "", /has a no-break space/, JSON.stringify(line));
      counts[success ? "accepted" : "skipped"]++;
    }
    ok(counts.accepted > 20 && counts.skipped > 20, JSON.stringify(counts));
  }));

Deno.test("e2e: zero bytes at the end of a signers file are not mistaken for UTF-16", () =>
  inFolder(async (cwd) => {
    await shell(cwd, `${SIGN}; echo "anna $(cat key.pub)" >signers; truncate -s +64 signers`);
    match(findSignersProblem(`${cwd}/signers`, new DenoFiles())!, /^line 2 of .* is malformed/);
  }));
