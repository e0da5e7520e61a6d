/** A build that crashes at its start, on booted hosts behind HAProxy. */
import { equal, match, ok } from "../support/assert.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { example } from "../support/discovery_examples.ts";
import { testServices } from "./service.ts";
import { prepare, underLoad, untilServed } from "./tutorial_hosts.ts";

const ERROR = "ModuleNotFoundError: No module named flask";
const EXPLAIN = "/usr/bin/journalctl -u web -n 8 -o cat";

const WEB = `set -e
printf '[Service]\\nExecStart=/bin/sh /srv/web/start\\nDynamicUser=yes\\n' >/etc/systemd/system/web.service
install -d -o _serf /srv/web
echo '_serf ALL=(root) NOPASSWD: /usr/bin/systemctl restart web, ${EXPLAIN}' >/etc/sudoers.d/web
cat >/usr/local/bin/deploy <<'END'
#!/bin/sh
set -eu
read -r version
echo "$version on $SERF_SELF_NAME" >/srv/web/index.html
echo 'exec busybox httpd -f -p 8080 -h /srv/web' >/srv/web/start
[ "$version" != crashes ] || echo 'echo ${ERROR} >&2; exit 1' >/srv/web/start
sudo systemctl restart web
echo "installed $version"
END
chmod 755 /usr/local/bin/deploy
cat >/etc/serf/web.json <<'END'
{
  "checks": [{ "tags": { "web": "8080" }, "http": "http://127.0.0.1:8080/", "interval": "1s", "explain": "sudo ${EXPLAIN}" }],
  "event_handlers": [{ "command": "/usr/local/bin/deploy", "events": ["user:deploy"], "drain": "2s", "retained": true }]
}
END
systemctl restart serf`;

testServices(
  "a rollout shows the error of a version that crashes, and -auto-rollback undoes it",
  3,
  async (hosts, shared) => {
    const [lb, ...webs] = hosts;
    await prepare(hosts, shared);
    for (const host of hosts) await host.run("apt-get install -y /root/serf_*.deb");
    const [secret] = /^serf\d:.*/m.exec(await lb.run("serf init -access=group"));
    await lb.run(`echo '{ "dns_addr": "127.0.0.1:8600" }' >/etc/serf/dns.json
    printf %s ${quoted(example("haproxy"))} >>/etc/haproxy/haproxy.cfg; systemctl restart serf haproxy`);
    for (const host of webs) await host.run(`echo ${secret} | serf init -join=-; ${WEB}`);
    await lb.untilSucceeds("test $(serf members -status=alive | wc -l) = 3");
    match(await lb.run("serf rollout -retain -observe=1s deploy v1"), /^Done: 2 ok\. Retained$/m);
    await untilServed(lb, "v1 on web1", "v1 on web2");

    const command = "serf rollout -retain -auto-rollback -check-timeout=20s -observe=1s deploy crashes";
    const inTerminal = `TERM=xterm script -qefc ${quoted(`stty cols 100; ${command}`)} /root/screen`;
    const pages = await underLoad(lb, "v1", async () => equal((await lb.try(inTerminal)).code, 1));
    equal(pages, "v1 on web1\nv1 on web2\n");

    // The status line tells for how long the host had been at work when the error appeared.
    const screen = await lb.run("cat /root/screen");
    const before = screen.slice(0, screen.indexOf(ERROR));
    ok(screen.includes(ERROR) && !before.includes("FAILED"), screen);
    console.log(`The error appeared after ${[...before.matchAll(/web1 checking (\d+ s)/g)].at(-1)[1]}.`);
    match(screen, /\(the check.*connection refused\)/);
    match(
      screen,
      /Stopped: 0 ok, 1 failed, 1 not started[^]*Taking back crashes[^]*Done: 1 ok, 1 skipped\. Retained/,
    );
    match(await lb.run("serf deployed"), /^deploy +v1 +web1, web2 .*Retained\n$/);
    match(await lb.run("serf deployed -history deploy"), /^deploy +crashes +web1 +FAILED .*Taken back$/m);
    match(await lb.run("serf rollback deploy"), /^Nothing is left to do/);
    if (Deno.env.has("SCREEN_FILE")) await Deno.writeTextFile(Deno.env.get("SCREEN_FILE"), screen);
  },
);
