/** What operators do in the weeks after `serf app add`, on a host that got its application from an old release. */
import { equal, match, notEqual, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { deploy, failure, installing, pack, ROLLOUT, ROOT, testHost, WEB, WORKER } from "./app_hosts.ts";
import { ADD, restoreApp } from "./stored_apps.ts";

const RUN = "serf app run shop";
const RUNS = "systemctl show -P InvocationID shop-web shop-worker";

testHost(
  "an application stays manageable in daily use",
  installing("needrestart"),
  upgrade,
  variables,
  outputStreams,
  inputStreams,
  privateTmp,
  libraryUpdate,
  killSignal,
  changedProcesses,
  excludedLines,
  removal,
);

async function upgrade(host: BootedDebian, shared: string): Promise<void> {
  await restoreApp(host, shared, "1.7.0");
  const before = await host.run(RUNS);
  await host.run(ADD);
  equal(await host.run(RUNS), before);
  equal(await host.run("systemctl show -P OOMPolicy shop-web shop-worker | xargs"), "continue continue\n");
}

async function variables(host: BootedDebian): Promise<void> {
  const print = `${RUN} sh -c 'printf "%s|" "\${A-}" "\${B-}"'`;
  equal(await host.run("serf app env shop 2>/dev/null"), `A="it's\\nnew"\nB='two'\n`);
  match(
    await host.run("serf app env shop 2>&1 >/dev/null"),
    /^Note: this version was built without a copy of its \.env/,
  );

  await pack(host, { Procfile: WEB + WORKER, "index.html": "v1" });
  const { text } = codeBlocks(await readDocument("docs/reference/app-rules.md")).find(({ text }) =>
    text.includes("EDITOR")
  );
  const recipe = `EDITOR='sed -i s/two/three/'\n${text.replace("rollout", "rollout -observe=0")}`;
  match(await host.run(`cd /root; sh -ec ${quoted(recipe)}`), /ok .* installed v1\. Changed in \.env: B$/m);
  equal(await host.run(print), "it's\nnew|three|");

  // Windows PowerShell saves files as UTF-16.
  await host.run("printf '# kept\\r\\nB=s3cret' | iconv -t UTF-16 >/root/.env");
  const output = await host.run(`${ROLLOUT} -file=.env shop v1`);
  match(output, /ok .* installed v1\. Dropped from \.env: A\. Changed in \.env: B$/m);
  await host.run("serf app env shop | cmp - /root/.env");
  equal(await failure(host, "runuser -u nobody -- serf app env shop 2>/dev/null"), "");
  match(await failure(host, "serf app env shop 2>&1 >/dev/full"), /^Error writing the file/);

  await host.run(`${RUN} sh -c 'mv ../env ../sent; ln -s /etc/shadow ../env'`);
  ok(!(await host.try("serf app env shop")).stdout.includes("root:"));
  await host.run(`${RUN} mv ../sent ../env`);
}

async function outputStreams(host: BootedDebian): Promise<void> {
  const both = `${RUN} sh -c 'echo a >/dev/stdout; echo b >/dev/stderr; echo c; exit 7'`;
  equal(await host.run(`{ ${both}; echo $?; } 2>&1 | cat`), "a\nb\nc\n7\n");
  const files = "cd /root; umask 077; echo 0 >out; echo 0 >err";
  equal(
    await host.run(`${files}; ${both} >>out 2>>err; cat out err; stat -c '%U %a' out`),
    "0\na\nc\n0\nb\nroot 600\n",
  );
  equal(await host.run(`systemd-run -q --wait ${both}; journalctl -o cat -t serf -n 3 | xargs`), "a b c\n");
  const alternating = "for i in $(seq 1000); do echo $((2 * i - 1)); echo $((2 * i)) >&2; done";
  await host.run(`cd /root; ${RUN} sh -c ${quoted(alternating)} >out 2>&1; seq 2000 | cmp - out`);
  match(await failure(host, `${RUN} echo lost 2>&1 >/dev/full`), /^Error writing the output: No space left/);
  const stalled = `mkfifo /root/stalled; exec 7<>/root/stalled; timeout 3 ${RUN} yes >&7`;
  equal((await host.try(stalled)).code, 124);
}

async function inputStreams(host: BootedDebian): Promise<void> {
  await host.run(`set -e; cd /root; umask 077; head -c 20M /dev/urandom >dump
    ${RUN} cp /dev/stdin /dev/stdout <dump | cmp - dump
    cat dump | ${RUN} cp /dev/stdin /dev/stdout >copy; cmp copy dump
    { ${RUN} sh -c 'head -c 3 /dev/stdin' >copy; ${RUN} true /dev/stdin; cat >>copy; } <dump; cmp copy dump`);
  equal(await host.run("stat -c '%U %a' /root/dump"), "root 600\n");
  const loop = `while read -r line; do ${RUN} sh -c 'read -r next; echo $0$next' $line; ${RUN} true; done`;
  await host.run("umask 077; seq 4 >/root/list");
  equal(await host.run(`while read -r line; do ${RUN} head -n 1; done </root/list`), "2\n4\n");
  for (const fed of [`seq 4 | ${loop}`, `${loop} </root/list`]) equal(await host.run(fed), "12\n34\n");
}

async function privateTmp(host: BootedDebian): Promise<void> {
  const errorsOf = (command: string) => host.run(`${RUN} ${command} 2>&1 >/dev/null`);
  match(
    await errorsOf("tar -cf /tmp/backup.tar Procfile"),
    /^Warning: \/tmp\/backup\.tar will be deleted.* \S+\/data instead\n$/,
  );
  match(await errorsOf("tar --file=/var/tmp/backup.tar -c Procfile"), /^Warning: \/var\/tmp\/backup\.tar /);
  equal(await errorsOf("mktemp") + await errorsOf("sh -c 'touch /tmp/a; rm /tmp/a'"), "");
}

/** needrestart finds a process whose executable has been replaced. */
async function libraryUpdate(host: BootedDebian): Promise<void> {
  const starts = `cat ${ROOT}/data/starts | wc -l`;
  const job = host.try(`${RUN} sh -c 'echo >>$DATA_DIR/starts; exec sleep 999'`);
  await pack(host, {
    Procfile: `${WEB + WORKER}release: until [ -e $DATA_DIR/go ]; do sleep 1; done`,
    "index.html": "",
  });
  const rollout = host.run(`${ROLLOUT} -keep-files shop v2`);
  await host.untilSucceeds("pgrep -u app-shop -xf 'sleep 999' && pgrep -u app-shop -f 'until .* -e'");
  const before = await host.run(RUNS);
  await host.run(
    "for file in sleep bash; do cp /usr/bin/$file /usr/bin/new; mv /usr/bin/new /usr/bin/$file; done",
  );
  await host.run(`needrestart -l -r a; touch ${ROOT}/data/go`);
  notEqual(await host.run(RUNS), before, "it still restarts the services");
  match(await rollout, /ok .* installed v2$/m);
  equal(await host.run(starts), "1\n");
  await host.run("mv /etc/needrestart/conf.d/serf-app-shop.conf /root; needrestart -l -r a");
  await host.untilSucceeds(`test $(${starts}) = 2`);
  await host.run("mv /root/serf-app-shop.conf /etc/needrestart/conf.d; systemctl stop 'shop.run-*'");
  await job;
}

async function killSignal(host: BootedDebian): Promise<void> {
  const program = `$| = 1; sub note { open my $log, ">>", "$ENV{DATA_DIR}/$ARGV[0]"; print $log "@_\\n" }
$SIG{$_} = sub { note @_; sleep 1; print "last words of $ARGV[0]\\n"; exit } for qw(TERM QUIT USR1);
note "started"; sleep 1 while 1;`;
  const Procfile =
    "web: busybox httpd -f -p $PORT & exec perl program web\nworker: perl program worker | cat\n";
  await pack(host, { Procfile, program, "index.html": "" });
  await host.run(`${ROLLOUT} -keep-files shop signals`);
  const stopWith = async (process: string, signal: string) => {
    const [unit, log] = [`shop-${process}`, `${ROOT}/data/${process}`];
    await host.run(
      `printf '[Service]\\nKillSignal=SIG${signal}\\nTimeoutStopSec=20\\n' | systemctl edit --stdin ${unit}`,
    );
    await host.untilSucceeds(`grep started ${log}`);
    equal(
      await host.run(`systemctl stop ${unit}; cat ${log}; rm ${log}; systemctl show -P Result ${unit}`),
      `started\n${signal}\nsuccess\n`,
    );
    await host.untilSucceeds(`journalctl -o cat -I -u ${unit} | grep 'last words'`);
    await host.run(`systemctl start ${unit}`);
  };
  await stopWith("worker", "QUIT");
  await stopWith("web", "USR1");
  await host.run("systemctl stop dbus.socket dbus.service");
  await stopWith("worker", "USR1");
  await stopWith("worker", "QUIT");
  await host.run("systemctl start dbus.socket dbus.service; systemctl revert shop-web shop-worker");
}

async function changedProcesses(host: BootedDebian): Promise<void> {
  const Procfile = `${WEB + WORKER}clock: sleep infinity\n`;
  match(
    await deploy(host, "v3", Procfile, "-keep-files"),
    /ok .* installed v3\. New in the Procfile, .*: clock$/m,
  );
  const added = await host.run(`${ADD} clock mail`);
  equal(
    added.match(/.*nothing.*/g).join(),
    "The running version's Procfile has no mail, so shop-mail does nothing yet.",
  );
  await host.run(`${ADD} clock; systemctl disable --now shop-clock`);
  match(
    await deploy(host, "v4", Procfile, "-keep-files"),
    /ok .* installed v4\. clock is disabled, but was started\. To remove it, repeat 'serf app add' without it$/m,
  );
  match(await host.run(`${ADD} clock`), /^Enabled and started shop-clock, which was disabled\./);
  await host.run(ADD);
  match(await deploy(host, "v5", Procfile, "-keep-files"), /ok .* installed v5$/m);
}

async function excludedLines(host: BootedDebian): Promise<void> {
  const worker =
    "worker: echo error one; echo error two; seq -f 'GET /health %g' 5000; echo '$(id)'; sleep infinity";
  await deploy(host, "v6", WEB + worker, "-keep-files");
  const logs = await host.run("serf app logs -n=2 -exclude=/health '-exclude=$(id)' shop worker");
  match(logs, /^.* error one\n.* error two\n$/);
}

async function removal(host: BootedDebian): Promise<void> {
  await host.run("serf app remove shop");
  equal(await host.run("ls /etc/needrestart/conf.d | grep serf"), "serf.conf\n");
}
