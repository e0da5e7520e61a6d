/**
 * Measures file transfers for docs/performance.md. The `hosts` part compares dist/serf with scp in network namespaces,
 * and needs root. `--against PATH` adds another executable to the comparison. The `simulated` part runs lib/transfer on
 * up to 1 000 simulated hosts.
 */
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { existing } from "../../tests/lab/binaries.ts";
import { spread } from "../../tests/lab/transfer/swarm.ts";
import { parseNames } from "../support/arguments.ts";
import { measureHosts } from "./file_speed/hosts.ts";
import { measuredSerf } from "./measured_serf.ts";
import { ROOT } from "../support/root.ts";
import { count, markdownTable, reported } from "./tables.ts";

/** The number of pieces in a 100 MB file. */
const PIECES = 191;

async function simulate(): Promise<string> {
  const rows = [];
  for (const hosts of [1, 10, 100, 1_000]) {
    const [small, large] = [await spread(hosts, 1, 1), await spread(hosts, PIECES, 1)];
    const row = [count(hosts), count(small.rounds), count(large.rounds), large.uploaded.toFixed(2)];
    rows.push(reported(console.error, row));
  }
  return markdownTable(["hosts", "rounds for one piece", "rounds for 100 MB", "the sender's upload"], rows);
}

/** Reruns this script with its own network and /run. All of its child processes are killed when it exits. */
async function runIsolated(): Promise<number> {
  const setUp = 'ip link set lo up && mount -t tmpfs -o mode=755 tmpfs /run && exec "$@"';
  const script = [Deno.execPath(), "run", "-A", import.meta.filename!, "--isolated", ...Deno.args];
  const args = ["--net", "--pid", "--mount-proc", "--kill-child", "sh", "-c", setUp, "sh", ...script];
  return (await new Deno.Command("unshare", { args }).spawn().status).code;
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
  const parts = parseNames(values.only, ["hosts", "simulated"], "part") ?? ["hosts"];
  const rounds = Number(values.rounds ?? 3);
  if (!Number.isInteger(rounds) || rounds < 1) throw new RangeError("--rounds needs a whole number above 0");
  if (parts.includes("hosts")) {
    const binary = measuredSerf(ROOT);
    const other = values.against;
    if (other !== undefined && existing(other) === undefined) throw new Error(`${other} is missing`);
    if (!values.isolated) return await runIsolated();
    console.log(await measureHosts(resolve(binary), other && resolve(other), rounds));
  }
  if (parts.includes("simulated")) console.log(await simulate());
  return 0;
}

if (import.meta.main) Deno.exit(await main());
