/** Times `serf rollout -file` from start to finish, and compares it with scp and another executable. */
import { existing } from "../../../tests/lab/binaries.ts";
import { TransferHosts } from "../../../tests/lab/transfer/transfer_hosts.ts";
import { SSHD } from "../rollout_speed/ansible.ts";
import { secondsOf } from "../rollout_speed/comparison.ts";
import { markdownTable, median, reported } from "../tables.ts";
import { copyWithScp, startSshServers } from "./scp.ts";

const TARGETS_MAX = 10;
const MB = 1_000_000;
const LIMITED_LINK = "rate 100mbit burst 128kb latency 50ms";

interface Case {
  readonly what: string;
  readonly megabytes: number;
  readonly targets: number;
  readonly isLimited: boolean;
}

/** The rate-limited cases come last, because the limit is never removed from the links. */
const CASES: readonly Case[] = [
  { what: "100 MB, one host, no limit", megabytes: 100, targets: 1, isLimited: false },
  { what: "1 GB, one host, no limit", megabytes: 1_000, targets: 1, isLimited: false },
  { what: "100 MB, one host, 100 Mbit/s", megabytes: 100, targets: 1, isLimited: true },
  { what: "100 MB, ten hosts, 100 Mbit/s", megabytes: 100, targets: TARGETS_MAX, isLimited: true },
];

interface Sample {
  readonly seconds: number;
  /** The amount that the sender uploaded, as a multiple of the file size. */
  readonly uploaded: number;
  /** The largest increase in any agent's resident memory. */
  readonly addedMib: number;
  /** The total CPU time of all agents. */
  readonly cpuSeconds: number;
  readonly suspicions: number;
}

/** @param other an executable to compare with. The two executables take turns. */
export async function measureHosts(
  binary: string,
  other: string | undefined,
  rounds: number,
): Promise<string> {
  await using hosts = await TransferHosts.create(TARGETS_MAX + 1);
  if (existing(SSHD) !== undefined) await startSshServers(hosts);
  const rows = [];
  for (const each of CASES) {
    for (let host = 0; each.isLimited && host < hosts.size; host++) await hosts.limit(host, LIMITED_LINK);
    await hosts.run(0, `head -c ${each.megabytes * MB} /dev/urandom > app; sync app`);
    const scp = await timeScp(hosts, each);
    const ours: Sample[] = [];
    const theirs: Sample[] = [];
    for (let round = 0; round < rounds; round++) {
      ours.push(await rollOut(hosts, binary, each));
      if (other !== undefined) theirs.push(await rollOut(hosts, other, each));
    }
    const ratios = other === undefined ? [] : ratiosOf(ours, theirs);
    rows.push(reported(console.error, [each.what, ...figuresOf(ours, scp), ...ratios]));
  }
  const head = [
    "what",
    "here",
    "`scp`",
    "sender's upload",
    "added memory",
    "CPU of all agents",
    "suspicions",
  ];
  return markdownTable([...head, ...other === undefined ? [] : ["time / other", "CPU / other"]], rows);
}

async function timeScp(hosts: TransferHosts, { targets }: Case): Promise<string> {
  if (existing(SSHD) === undefined) return "no `sshd`";
  const seconds = await secondsOf(() => copyWithScp(hosts, "app", targets));
  await hosts.run(0, "rm copied");
  return `${seconds.toFixed(1)} s`;
}

/** Times are medians. Memory and suspicions are those of the worst round. */
function figuresOf(samples: readonly Sample[], scp: string): string[] {
  const all = (key: keyof Sample) => samples.map((sample) => sample[key]);
  return [
    `${median(all("seconds")).toFixed(1)} s`,
    scp,
    median(all("uploaded")).toFixed(2),
    `${Math.max(...all("addedMib")).toFixed(0)} MiB`,
    `${median(all("cpuSeconds")).toFixed(1)} s`,
    `${Math.max(...all("suspicions"))}`,
  ];
}

/** The medians of the ratios within each round, for the time and for the CPU. */
function ratiosOf(ours: readonly Sample[], theirs: readonly Sample[]): string[] {
  return (["seconds", "cpuSeconds"] as const).map((key) =>
    median(ours.map((sample, round) => sample[key] / theirs[round]![key])).toFixed(2)
  );
}

async function rollOut(hosts: TransferHosts, binary: string, { megabytes, targets }: Case): Promise<Sample> {
  await hosts.startAgents(Array(targets + 1).fill(binary));
  const before = hosts.agents.map(({ pid }) => usageOf(pid));
  const [sentBytes, suspicions] = [await hosts.linkBytes(0, "tx"), await hosts.suspicions()];
  const command = `${binary} rollout -observe=0 -batch=100% -file=app deploy v1`;
  const seconds = await secondsOf(() => hosts.run(0, command));
  const after = hosts.agents.map(({ pid }) => usageOf(pid));
  return {
    seconds,
    uploaded: (await hosts.linkBytes(0, "tx") - sentBytes) / (megabytes * MB),
    addedMib: Math.max(...after.map(({ peakKib }, host) => peakKib - before[host]!.residentKib)) / 1_024,
    cpuSeconds: after.reduce((sum, { cpuSeconds }, host) => sum + cpuSeconds - before[host]!.cpuSeconds, 0),
    suspicions: await hosts.suspicions() - suspicions,
  };
}

function usageOf(pid: number): { residentKib: number; peakKib: number; cpuSeconds: number } {
  const status = Deno.readTextFileSync(`/proc/${pid}/status`);
  const field = (name: string) => Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(status)![1]);
  // The fields `utime` and `stime`, in hundredths of a second.
  const [user, system] = Deno.readTextFileSync(`/proc/${pid}/stat`).split(") ")[1]!.split(" ").slice(11, 13);
  return {
    residentKib: field("VmRSS"),
    peakKib: field("VmHWM"),
    cpuSeconds: (Number(user) + Number(system)) / 100,
  };
}
