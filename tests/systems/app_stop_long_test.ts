/** How `serf app` stops processes: workers finish their jobs, and do not keep `web` out of DNS meanwhile. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { withAttempts } from "../support/attempts.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { addShop, deploy, installing, pack, ROLLOUT, ROOT, testHost, WEB } from "./app_hosts.ts";

const JOB_S = 30;
/** Prints five times a second whether the agent's DNS has `web`. */
const WATCH = `while sleep 0.2; do
  busybox nslookup -type=a shop-web.service.serf 127.0.0.1:8600 2>&1 | grep -q '^Name:' && state=up || state=out
  echo "$EPOCHREALTIME $state"
done`;

/** Its child does a job until the test lets it end. After SIGTERM, it waits for that child, as real workers do. */
const WORKER = `my $path = "$ENV{DATA_DIR}/$ARGV[0]"; my $signals = 0; $| = 1;
sub note { open my $log, ">>", $path; print $log "@_\\n" }
my $child = fork;
if (!$child) { select undef, undef, undef, 0.2 until -e "$ENV{DATA_DIR}/go"; note "job"; exit }
$SIG{TERM} = sub { note "TERM"; $signals++ };
note "started";
sleep 1 until $signals;
1 while waitpid($child, 0) != $child;
print "last words of $ARGV[0]\\n";`;

/** `%` stands for the worker. */
const FORMS = {
  a: "%",
  b: "exec %",
  c: "cd . && A=1 %",
  d: "%; echo after",
  e: "sh plain %",
  f: "sh plain sh plain %",
  g: "% 2>&1 | tee /dev/null",
  h: "% | cat | cat",
  i: "% & wait",
  j: "sh forwarding %",
  k: "setsid --wait %",
  l: "flock . %",
  m: "sleep infinity | %",
  n: "sleep infinity & %",
  o: "(%) >/dev/stdout",
};
const SCRIPTS = {
  plain: '"$@"; echo after',
  forwarding: `"$@" & child=$!; trap 'kill $child; wait $child' TERM; wait`,
  trapping: `trap 'echo bye' TERM; "$@"`,
  worker: WORKER,
  "index.html": "",
};

testHost(
  "workers finish their jobs in a rollout",
  installing("python3-celery python3-redis redis-server"),
  addShop,
  celery,
  killedProcesses,
  formsOfLines,
);

async function celery(host: BootedDebian): Promise<void> {
  const tasks = `import os, time
from celery import Celery
app = Celery("tasks", broker="redis://127.0.0.1")
@app.task
def job():
    log = open(os.environ["DATA_DIR"] + "/jobs", "a", 1)
    log.write("begun\\n"); time.sleep(${JOB_S}); log.write("done\\n")
`;
  const worker = "python3 -m celery -A tasks worker -c 1 --without-mingle --without-gossip -l info";
  await pack(host, { Procfile: `${WEB}worker: ${worker}\n`, "tasks.py": tasks, "index.html": "" });
  await host.run("redis-cli ping || redis-server --daemonize yes --bind 127.0.0.1 --dir /tmp");
  await host.run(`echo '{ "dns_addr": "127.0.0.1:8600" }' >/etc/serf/dns.json; systemctl restart serf
    printf %s ${quoted(WATCH)} >/root/watch; ${ROLLOUT} shop celery`);
  await withAttempts(async () => {
    await host.run(`rm -f ${ROOT}/data/jobs; serf app run shop python3 -c 'import tasks; tasks.job.delay()'`);
    await host.untilSucceeds(`grep begun ${ROOT}/data/jobs`);
    await host.run(
      "rm -f /root/dns; systemd-run --quiet --unit=watch -p StandardOutput=file:/root/dns bash /root/watch",
    );
    await host.untilSucceeds("grep -q up /root/dns");
    // The worker stops for longer than the checks may take.
    const output = await host.run(`${ROLLOUT} -check-timeout=15s shop celery; systemctl stop watch`);
    match(output, /^\S+ +ok .* installed celery$/m);
    equal(await host.run(`cat ${ROOT}/data/jobs`), "begun\ndone\n");
    const outAtS = (await host.run("grep out /root/dns | cut -d ' ' -f 1")).trim().split("\n").map(Number);
    const outS = outAtS.at(-1) - outAtS[0];
    console.log(`web was out of DNS for ${outS.toFixed(1)} s`);
    ok(outS > 1 && outS < JOB_S / 3);
  });
}

async function killedProcesses(host: BootedDebian): Promise<void> {
  await pack(host, { ...SCRIPTS, Procfile: `${WEB}worker: sh trapping perl worker trapped` });
  await host.run(`${ROLLOUT} shop trap`);
  const edit = (settings: string) =>
    `printf '[Service]\\n${settings}\\n' | systemctl edit --stdin shop-worker`;
  await host.run(edit("TimeoutStopSec=2"));
  match(
    await host.run(`${ROLLOUT} shop trap`),
    /ok .* installed trap\. worker has not stopped in time, and was killed$/m,
  );
  match(await host.run("serf app logs shop worker"), /serf: killed, because it has not stopped in time/);

  // Without `ExecStop`, all processes get the signal.
  await host.run(`${edit("ExecStop=")}; rm ${ROOT}/data/trapped`);
  match(
    await deploy(host, "plain", WEB),
    /installed plain\. The Procfile has no worker, so that service does nothing$/m,
  );
  equal(await host.run(`cat ${ROOT}/data/trapped`), "TERM\n");
}

async function formsOfLines(host: BootedDebian): Promise<void> {
  const names = Object.keys(FORMS);
  const lines = Object.entries(FORMS).map(([name, form]) =>
    `${name}: ${form.replace("%", `perl worker ${name}`)}\n`
  );
  const units = names.map((name) => `shop-${name}`).join(" ");
  const untilAllHave = (word: string) =>
    host.untilSucceeds(`cd ${ROOT}/data; test $(grep -lx ${word} ? | wc -l) = ${names.length}`);
  await pack(host, { ...SCRIPTS, Procfile: WEB + lines.join("") });
  await host.run(`${ROLLOUT} shop forms`);
  match(
    await host.run(`serf app add shop web=8080/ ${names.join(" ")}`),
    /^Stopped and removed shop-worker, /,
  );
  await untilAllHave("started");
  await host.run(`systemctl stop --no-block ${units}`);
  await untilAllHave("TERM");
  await host.run(`touch ${ROOT}/data/go; systemctl stop ${units}`);
  const results = await Promise.all(
    names.map(async (name) => [name, await host.run(`cat ${ROOT}/data/${name}`)]),
  );
  deepEqual(
    Object.fromEntries(results),
    Object.fromEntries(names.map((name) => [name, "started\nTERM\njob\n"])),
  );
  equal(await host.run(`systemctl show -P Result ${units} | sort -u | xargs`), "success\n");
  await host.untilSucceeds(`test $(serf app logs -n=500 shop | grep -c 'last words') = ${names.length}`);
}
