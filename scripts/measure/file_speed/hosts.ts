/** Times `serf rollout -file` from the start of the command to its end, beside scp. */
import { secondsOf } from "../rollout_speed/comparison.ts";
import { markdownTable, median, reported } from "../tables.ts";
import { Site } from "./site.ts";

const TARGETS = 10;
const MB = 1_000_000;

interface Sample {
  readonly seconds: number;
  /** In sizes of the file. */
  readonly uploaded: number;
  /** The highest growth of an agent's resident memory. */
  readonly addedMib: number;
  /** That of all agents together. */
  readonly cpuSeconds: number;
  readonly suspicions: number;
}

export async function measureHosts(binary: string, rounds: number): Promise<string> {
  const site = new Site(binary, await Deno.makeTempDir({ prefix: "serf-speed-" }), TARGETS + 1);
  try {
    await site.connect();
    const rows = [await measure(site, "1 GB, one host, no limit", 1_000, 1, rounds)];
    rows.unshift(await measure(site, "100 MB, one host, no limit", 100, 1, rounds));
    await site.limit("100mbit");
    rows.push(await measure(site, "100 MB, one host, 100 Mbit/s", 100, 1, rounds));
    rows.push(await measure(site, "100 MB, ten hosts, 100 Mbit/s", 100, TARGETS, rounds));
    const head = [
      "what",
      "here",
      "`scp`",
      "sender's upload",
      "added memory",
      "CPU of all agents",
      "suspicions",
    ];
    return markdownTable(head, rows);
  } finally {
    await Deno.remove(site.directory, { recursive: true });
  }
}

/** Times are medians. Memory and suspicions are those of the worst round. scp runs in the first round, host after host. */
async function measure(site: Site, what: string, megabytes: number, targets: number, rounds: number) {
  await site.run(`head -c ${megabytes * MB} /dev/urandom > app; sync app`);
  const scpSeconds = await secondsOf(async () => {
    for (let host = 1; host <= targets; host++) await site.scp("app", host);
  });
  await site.run("rm copied");
  const samples: Sample[] = [];
  for (let round = 0; round < rounds; round++) samples.push(await rollOut(site, megabytes, targets));
  const all = (key: keyof Sample) => samples.map((sample) => sample[key]);
  return reported(console.error, [
    what,
    `${median(all("seconds")).toFixed(1)} s`,
    `${scpSeconds.toFixed(1)} s`,
    median(all("uploaded")).toFixed(2),
    `${Math.max(...all("addedMib")).toFixed(0)} MiB`,
    `${median(all("cpuSeconds")).toFixed(1)} s`,
    Math.max(...all("suspicions")),
  ]);
}

async function rollOut(site: Site, megabytes: number, targets: number): Promise<Sample> {
  await site.startAgents(targets + 1);
  const before = site.agents.map(({ pid }) => usageOf(pid));
  const [sentBytes, suspicions] = [await site.sentBytes(), await suspicionsIn(site)];
  const command = `${site.binary} rollout -observe=0 -batch=100% -file=app deploy v1`;
  const seconds = await secondsOf(() => site.run(command, 0));
  const after = site.agents.map(({ pid }) => usageOf(pid));
  return {
    seconds,
    uploaded: (await site.sentBytes() - sentBytes) / (megabytes * MB),
    addedMib: Math.max(...after.map(({ peakKib }, host) => peakKib - before[host]!.residentKib)) / 1_024,
    cpuSeconds: after.reduce((sum, { cpuSeconds }, host) => sum + cpuSeconds - before[host]!.cpuSeconds, 0),
    suspicions: await suspicionsIn(site) - suspicions,
  };
}

async function suspicionsIn(site: Site): Promise<number> {
  return Number(await site.run("cat agents/*.log | grep -ci suspect || true"));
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
