/**
 * Measures "Following logs" in docs/performance.md on a booted Debian. It is registered as a test so that it can use
 * the hosts of these tests, but no test task runs it.
 */
import type { BootedDebian } from "../support/booted_debian.ts";
import { addShop, deploy, ROOT, testHost, WEB } from "./app_hosts.ts";

/** A quiet host gets about ten requests in this time. */
const PERIOD_S = 83;
const LINES = 30;
const TICKS_PER_S = 100;
/** The worker logs whatever is appended to this file. */
const FEED = `${ROOT}/data/feed`;
/** Prints the CPU time of systemd, the agent, journald and their exited children, in ticks. See proc_pid_stat(5). */
const TICKS = `for pid in 1 $(systemctl show -P MainPID serf systemd-journald); do cat /proc/$pid/stat; done |
  awk '{ sum += $14 + $15 + $16 + $17 } END { print sum }'`;
/** Each logged line ends with the time at which it was written, in milliseconds. */
const FOLLOW = `serf app logs -f -n 0 shop worker | while read -r line; do
  echo $(($(date +%s%3N) - \${line##* })) >>/root/delays
done`;

testHost("the cost and delay of following logs", addShop, measure);

async function measure(host: BootedDebian, shared: string): Promise<void> {
  await deploy(host, "v1", `${WEB}worker: touch ${FEED}; exec tail -f ${FEED}\n`);
  const idle = await cpuPercent(host);
  await Deno.writeTextFile(`${shared}/follow`, FOLLOW);
  await host.run("systemd-run sh /shared/follow");
  const following = await cpuPercent(host);
  console.log(`CPU: ${idle.toFixed(1)} % of a core when idle, ${following.toFixed(1)} % while followed`);

  // Pauses of 1 to 10 s spread the lines over all phases of a request.
  for (let line = 0; line < LINES; line++) await host.run(`sleep ${1 + line * 0.3}; date +%s%3N >>${FEED}`);
  await host.untilSucceeds(`test $(wc -l </root/delays) = ${LINES}`);
  const delays = (await host.run("sort -n /root/delays")).trim().split("\n");
  console.log(`Delay: median ${delays[LINES / 2]} ms, maximum ${delays.at(-1)} ms`);
}

/** Lets the host settle, and then measures its CPU use as a percentage of one core. */
async function cpuPercent(host: BootedDebian): Promise<number> {
  const before = Number(await host.run(`sleep 20; ${TICKS}`));
  await new Promise((resolve) => setTimeout(resolve, PERIOD_S * 1000));
  return 100 * (Number(await host.run(TICKS)) - before) / TICKS_PER_S / PERIOD_S;
}
