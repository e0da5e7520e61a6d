/** Compares the warnings about a signers file with what the real `ssh-keygen` accepts. */
import {
  findSignersProblem,
  findSignersWarning,
  readSignersFile,
} from "../../lib/handlers/signatures/signers_file.ts";
import { DenoFiles } from "../../lib/platform/files/deno_files.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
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

Deno.test("e2e: a special space in a signers file gets a warning if ssh-keygen skips the line, or takes it for part of a name", () =>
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
      const { success, stdout } = await new Deno.Command("sh", { args: ["-c", VERIFY], cwd }).output();
      const problem = findSignersProblem(`${cwd}/signers`, new DenoFiles());
      if (success) equal(problem, undefined, JSON.stringify(line));
      else match(problem ?? "", /has a no-break space/, JSON.stringify(line));
      const warning = findSignersWarning(`${cwd}/signers`, new DenoFiles());
      const isInName = /[\u00a0\u3000]/.test(new TextDecoder().decode(stdout));
      if (isInName) match(warning ?? "", /special space in its name/, JSON.stringify(line));
      else equal(warning, problem, JSON.stringify(line));
      counts[success ? "accepted" : "skipped"]++;
    }
    ok(counts.accepted > 20 && counts.skipped > 20, JSON.stringify(counts));
  }));

Deno.test("e2e: a no-break space that disables an expiry date gets a warning, which ranks below a skipped line", () =>
  inFolder(async (cwd) => {
    const line = (space: string) => `echo 'anna${space}valid-before="20200101"' "$(cat key.pub)" >signers`;
    await shell(cwd, `${SIGN}; ${line(" ")}; ! { ${VERIFY}; }`);
    const warning = () => findSignersWarning(`${cwd}/signers`, new DenoFiles());
    equal(warning(), undefined);
    await shell(cwd, `${line("\u00a0")}; ${VERIFY}`);
    match(warning(), /^line 1 of .* special space in its name, .* Replace it with an ordinary space$/);
    // Rejections quote this field, and each entry's mistake.
    const file = readSignersFile(`${cwd}/signers`, new DenoFiles());
    deepEqual([file.warning, file.entries[0].mistake], [undefined, undefined]);
    await shell(cwd, "echo nonsense >>signers");
    match(warning(), /^line 2 of .* is malformed/);
    await shell(cwd, `echo '"anna\u00a0smith"' "$(cat key.pub)" >signers; ${VERIFY}`);
    equal(warning(), undefined);
  }));

Deno.test("e2e: zero bytes at the end of a signers file are not mistaken for UTF-16", () =>
  inFolder(async (cwd) => {
    await shell(cwd, `${SIGN}; echo "anna $(cat key.pub)" >signers; truncate -s +64 signers`);
    match(findSignersProblem(`${cwd}/signers`, new DenoFiles())!, /^line 2 of .* is malformed/);
  }));

Deno.test("e2e: a signers file is recognized as UTF-16 whatever its first line is", () =>
  inFolder(async (cwd) => {
    await shell(cwd, SIGN);
    const entry = `anna ${await Deno.readTextFile(`${cwd}/key.pub`)}`;
    // One byte of U+4E0A is a line feed.
    for (const start of ["\n", "\r\n", "#\n", "\u4e0a\u7530,"]) {
      for (const encoding of ["UTF-16LE", "UTF-16BE"]) {
        await Deno.writeTextFile(`${cwd}/text`, `\ufeff${start}${entry}`);
        await shell(cwd, `iconv -f UTF-8 -t ${encoding} text >signers`);
        const problem = findSignersProblem(`${cwd}/signers`, new DenoFiles());
        match(problem!, /^line 1 of .* is encoded as UTF-16/, JSON.stringify([start, encoding]));
      }
    }
    await shell(cwd, "{ echo nonsense; iconv -f UTF-8 -t UTF-16LE text; } >signers");
    match(findSignersProblem(`${cwd}/signers`, new DenoFiles())!, /^line 1 of .* is malformed/);
  }));

Deno.test("e2e: like ssh-keygen, the agent reads a line of a signers file only up to a zero byte", () =>
  inFolder(async (cwd) => {
    await shell(cwd, `${SIGN}; printf 'anna %s\\0\\0' "$(cat key.pub)" >signers; ${VERIFY}`);
    equal(findSignersProblem(`${cwd}/signers`, new DenoFiles()), undefined);
    await shell(cwd, `printf '\\0\\0anna %s\\n' "$(cat key.pub)" >signers; ! { ${VERIFY}; }`);
    match(findSignersProblem(`${cwd}/signers`, new DenoFiles()) ?? "", /^line 1 of .* is malformed/);
  }));
