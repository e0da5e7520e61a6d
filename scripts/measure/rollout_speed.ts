/**
 * Compares rollouts of dist/serf with the released version and Ansible, for docs/performance.md. The `costs` part
 * measures the overhead for users who don't use rollouts. This script needs root.
 *
 * ```
 * deno run -A scripts/measure/rollout_speed.ts [--only PART,...] [--rounds N] [--against PATH]
 * ```
 * The parts are `released`, `quick`, `ansible` and `costs`. `quick` runs the same rollouts as `ansible`, but without
 * Ansible. No host waits for a second run of its health check, so the times reflect the program itself. `--against`
 * names the executable to compare with, which defaults to the latest release.
 */
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { measuredSerf } from "./measured_serf.ts";
import { existing } from "../../tests/lab/binaries.ts";
import { parseNames } from "../support/arguments.ts";
import { releasedSerf } from "../check/released.ts";
import { ANSIBLE_PLAYBOOK, SSHD } from "./rollout_speed/ansible.ts";
import type { Comparison } from "./rollout_speed/comparison.ts";
import { measureCosts } from "./rollout_speed/costs.ts";
import {
  measureAgainstAnsible,
  measureAgainstReleased,
  measureWithoutWaits,
} from "./rollout_speed/rollouts.ts";
import { ROOT } from "../support/root.ts";
import { markdownTable } from "./tables.ts";

const PARTS = {
  released: measureAgainstReleased,
  quick: measureWithoutWaits,
  ansible: measureAgainstAnsible,
  costs: measureCosts,
};
const PART_NAMES = Object.keys(PARTS) as (keyof typeof PARTS)[];

/** Reruns this script with its own network and /run. All of its child processes are killed when it exits. */
async function runIsolated(): Promise<number> {
  const setUp = 'ip link set lo up && mount -t tmpfs -o mode=755 tmpfs /run && exec "$@"';
  const namespaces = ["--net", "--pid", "--mount-proc", "--kill-child"];
  const script = [Deno.execPath(), "run", "-A", import.meta.filename!, "--isolated", ...Deno.args];
  const args = [...namespaces, "sh", "-c", setUp, "sh", ...script];
  return (await new Deno.Command("unshare", { args }).spawn().status).code;
}

function need(path: string, advice: string): string {
  if (existing(path) === undefined) throw new Error(`${path} is missing. ${advice}`);
  return path;
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      only: { type: "string" },
      rounds: { type: "string" },
      against: { type: "string" },
      isolated: { type: "boolean" },
    },
  });
  const parts = parseNames(values.only, PART_NAMES, "part") ?? ["released", "ansible"];
  const rounds = Number(values.rounds ?? 3);
  if (!Number.isInteger(rounds) || rounds < 1) throw new RangeError("--rounds needs a whole number above 0");
  const ours = measuredSerf(ROOT);
  const other = values.against;
  const released = need(
    other === undefined ? releasedSerf() : resolve(other),
    "Correct --against, or build the releases with 'deno run -A scripts/check/released.ts'",
  );
  if (parts.includes("ansible")) {
    need(ANSIBLE_PLAYBOOK, "Install ansible-core");
    need(SSHD, "Install openssh-server");
  }
  if (!values.isolated) return await runIsolated();
  const directory = await Deno.makeTempDir({ prefix: "serf-speed-" });
  const comparison: Comparison = { ours, released, rounds, directory, rows: [] };
  try {
    for (const part of parts) await PARTS[part](comparison);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
  const head = ["what", "here", "released", "ratio", "Ansible", "ratio"].slice(
    0,
    parts.includes("ansible") ? 6 : 4,
  );
  console.log(markdownTable(head, comparison.rows.map((row) => head.map((_, index) => row[index] ?? ""))));
  return 0;
}

if (import.meta.main) Deno.exit(await main());
