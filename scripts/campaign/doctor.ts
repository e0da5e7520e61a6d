/**
 * Tests `serf doctor` in simulated clusters with one to three random faults, one cluster for each seed. A finding is
 * false if it accuses a member without a fault, or gives a cause that is not there (tests/lab/doctor/fault_list.ts).
 *
 * ```
 * deno run -A scripts/campaign/doctor.ts --seeds 2000 --from 515f1a0 --workers 2
 * deno run -A scripts/campaign/doctor.ts --seeds 100 --only crashed,small-mtu --count 1
 * deno run -A scripts/campaign/doctor.ts --seed 14
 * ```
 * The first command prints the missed faults and the false findings, each with a seed, and the tables of evidence.md.
 * `--from` is the first seed: a number or a commit's hash. The second command injects only the listed faults, one at a
 * time. The third replays one cluster and prints its findings. It needs the same `--only` and `--count` as the first
 * run.
 *
 * The exit code is 1 when a finding was false.
 */
import { parseArgs } from "node:util";
import { KNOWN_FAULTS } from "../../tests/lab/doctor/plan.ts";
import { type DoctorTask, runDoctor } from "../../tests/lab/doctor/run.ts";
import { parseNames, parseSeed } from "../support/arguments.ts";
import { measureDoctor, mistakesOf, tablesOf } from "../measure/evidence/doctor.ts";

async function runOne(task: DoctorTask): Promise<boolean> {
  const { size, askedAt, truths, findings, missed, falseFindings } = await runDoctor(task);
  console.log(`seed ${task.seed}: ${size} members, asked at ${askedAt}`);
  for (const { name, members } of truths) {
    console.log(`${missed.includes(name) ? "MISSED " : ""}${name} at ${members.join(", ")}`);
  }
  for (const finding of findings) {
    const { code, text, evidence } = finding;
    console.log(`\n${falseFindings.includes(finding) ? "FALSE " : ""}${code}: ${text}`);
    for (const line of evidence) console.log(`  ${line}`);
  }
  return falseFindings.length === 0;
}

async function main(): Promise<boolean> {
  const text = { type: "string" } as const;
  const options = { seed: text, seeds: text, from: text, workers: text, only: text, count: text };
  const { values } = parseArgs({ options });
  const among = parseNames(values.only, KNOWN_FAULTS, "fault") ?? KNOWN_FAULTS;
  const count = values.count === undefined ? undefined : Number(values.count);
  if (values.seed !== undefined) return await runOne({ seed: parseSeed(values.seed), among, count });
  const outcomes = await measureDoctor({
    seeds: Number(values.seeds ?? 100),
    from: parseSeed(values.from ?? "1"),
    workers: Number(values.workers ?? 1),
    among,
    count,
  }, (line) => console.log(line));
  for (const line of mistakesOf(outcomes)) console.log(line);
  console.log(`\n${tablesOf(outcomes)}`);
  return outcomes.every(({ falseFindings }) => falseFindings.length === 0);
}

if (import.meta.main) Deno.exitCode = await main() ? 0 : 1;
