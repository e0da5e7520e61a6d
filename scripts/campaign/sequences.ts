/**
 * Runs sequences of rollouts and rollbacks on simulated agents, and checks them with an oracle that knows none of the
 * product's rules. tests/lab/rollouts/sequences defines the notation, the operations and the invariants.
 *
 * ```
 * deno run -A scripts/campaign/sequences.ts --hosts 'a b' 'v1 R; v2 R fail=b; rb'
 * deno run -A scripts/campaign/sequences.ts --all 3 --save verdicts.jsonl
 * deno run -A scripts/campaign/sequences.ts --random 1000 --from 1
 * deno run -A scripts/campaign/sequences.ts --files 1000 --from 1
 * ```
 * The first command prints the output of each step, and what runs after it. The second plays all sequences of three
 * operations, and the third random ones of up to eight. Both print the shortest `--examples` of each kind of violation.
 * The fourth plays random sequences on groups of hosts with their own secrets. tests/lab/rollouts/secrets has their
 * notation and their checker. To see one, pass it as in the first command; it begins with `hosts`. With `--released`,
 * these sequences, and any that you pass, run on the last release.
 *
 * `--save FILE` appends each verdict to the file and skips sequences that are already in it, so a run can be resumed.
 * `--summary` only reads that file. `--family` chooses `plain`, `retained`, `files`, `retained-files` or `groups`. With
 * `--shard 1/2` and `--shard 2/2`, two processes share the work of `--all`.
 *
 * The exit code is 1 after a violation, or if too many rollbacks refuse.
 */
import { parseArgs } from "node:util";
import { playRandomSequence } from "../../tests/lab/rollouts/secrets/random_sequence.ts";
import { Trial } from "../../tests/lab/rollouts/secrets/trial.ts";
import { loadOldExecutable } from "../../tests/lab/rollouts/world/old_executable.ts";
import { parseSeed } from "../support/arguments.ts";
import { actText } from "../../tests/lab/rollouts/sequences/act.ts";
import { FAMILIES, type Family } from "../../tests/lab/rollouts/sequences/operations.ts";
import {
  allSequences,
  familyOf,
  randomSequence,
  REFUSED_SHARE_MAX,
  Tally,
  type Try,
  withAdvice,
} from "../../tests/lab/rollouts/sequences/search.ts";
import { runTrial, type Verdict } from "../../tests/lab/rollouts/sequences/trial.ts";

const TEXT = { type: "string" } as const;
const { values, positionals } = parseArgs({
  options: {
    hosts: { ...TEXT, default: "a b" },
    all: TEXT,
    family: { ...TEXT, multiple: true },
    shard: { ...TEXT, default: "1/1" },
    random: TEXT,
    files: TEXT,
    released: { type: "boolean" },
    from: { ...TEXT, default: "1" },
    save: TEXT,
    summary: { type: "boolean" },
    examples: { ...TEXT, default: "3" },
  },
  allowPositionals: true,
});

const old = values.released ? { old: await loadOldExecutable() } : {};

async function show(sequence: string): Promise<boolean> {
  if (sequence.startsWith("hosts ")) {
    const { story, violations } = await Trial.play(sequence, old);
    console.log(story.join("\n"));
    return violations.length === 0;
  }
  const { violations } = await runTrial([sequence], {
    hosts: values.hosts.split(" "),
    ...old,
    ignoresAdvice: true,
    onAct(act, found) {
      console.log(
        [actText(act), ...found.map(({ kind, text }) => `  VIOLATION ${kind}: ${text}`)].join("\n"),
      );
    },
  });
  return violations.length === 0;
}

/** Reads the saved verdicts, keyed by sequence. */
function readSaved(path: string): Map<string, Verdict> {
  Deno.writeTextFileSync(path, "", { append: true });
  return new Map(Deno.readTextFileSync(path).split("\n").filter(Boolean).map((line) => JSON.parse(line)));
}

function savingIn(path: string): Try {
  const saved = readSaved(path);
  return async (operations, options) => {
    const sequence = operations.join("; ");
    if (saved.has(sequence)) return saved.get(sequence)!;
    const verdict = await runTrial(operations, options);
    Deno.writeTextFileSync(path, `${JSON.stringify([sequence, verdict])}\n`, { append: true });
    return verdict;
  };
}

async function* verdicts(): AsyncGenerator<Verdict> {
  if (values.summary) return yield* readSaved(values.save!).values();
  const attempt = values.save === undefined ? runTrial : savingIn(values.save);
  const from = parseSeed(values.from);
  const isChosen = ({ name }: Family) => values.family?.includes(name) ?? true;
  let left = Number(values.random ?? 0);
  for (let seed = from; left > 0; seed++) {
    if (!isChosen(familyOf(seed))) continue;
    left--;
    yield* await withAdvice(randomSequence(seed), attempt);
  }
  for (let i = 0; i < Number(values.files ?? 0); i++) yield await fileVerdict(from + i);
  if (values.all === undefined) return;
  const [number = 1, count = 1] = values.shard.split("/").map(Number);
  for (const family of FAMILIES.filter(isChosen)) {
    yield* allSequences(family, Number(values.all), attempt, { index: number - 1, count });
  }
}

async function fileVerdict(seed: number): Promise<Verdict> {
  const { played, violations } = await playRandomSequence(seed, old);
  return { played: played.join("; "), length: played.length, violations, refusals: {}, openAdvice: [] };
}

async function search(): Promise<boolean> {
  const tally = new Tally();
  for await (const verdict of verdicts()) {
    tally.add(verdict);
    const [violation] = verdict.violations;
    if (violation && !values.summary) {
      console.error(`'${verdict.played}': ${violation.kind}: ${violation.text}`);
    }
    if (tally.sequences % 500 === 0 && !values.summary) console.error(tally.summary);
  }
  console.log([...tally.violationLines(Number(values.examples)), tally.summary].join("\n"));
  return tally.faulty.size === 0 && tally.refusedShare <= REFUSED_SHARE_MAX;
}

async function main(): Promise<boolean> {
  if (positionals.length === 0) return search();
  const results = [];
  for (const sequence of positionals) results.push(await show(sequence));
  return results.every(Boolean);
}

if (import.meta.main) Deno.exitCode = await main() ? 0 : 1;
