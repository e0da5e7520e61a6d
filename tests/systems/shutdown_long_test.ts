/** A web server behind HAProxy shuts down, with the order of units from docs/service.md. */
import { equal } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { example } from "../support/discovery_examples.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { testServices } from "./service.ts";
import { downloadPackage } from "./downloads.ts";

const PAGE = await readDocument("docs/service.md");
const ORDER = codeBlocks(PAGE).find(({ text }) => text.includes("Before=serf.service"))!.text;
const RESTART = /systemctl restart --job-mode=[a-z-]+/.exec(PAGE)![0];
/** Each request takes 0.2 s, so the end of a server that still gets requests breaks some. */
const SLOW_PAGE = "#!/bin/sh\nsleep 0.2; echo Content-Type: text/plain; echo; hostname";
const LOAD = `for client in 1 2 3 4 5 6; do
  until [ -e /root/stop ]; do busybox wget -qO- http://10.0.0.1/cgi-bin/page || echo failed; done >>/root/pages &
done; wait`;
const CONFIG = {
  ...JSON.parse(example("json")),
  retry_join: ["10.0.0.1"],
  dns_addr: "127.0.0.1:8600",
  event_handlers: [
    `query:both=sudo systemctl restart --no-block serf; sudo ${RESTART} web && touch /tmp/done`,
  ],
};

testServices("no request fails while a web server shuts down", 2, async (hosts, shared) => {
  const [one, two] = hosts as [BootedDebian, BootedDebian];
  await downloadPackage("busybox", `${shared}/busybox.deb`);
  await one.connect([two]);
  await setUp(one, "one");
  await setUp(two, "two");
  await one.run("serf query -node=two both");
  await two.untilSucceeds("test -e /tmp/done && systemctl is-active serf");

  await one.run(`echo ${quoted(example("haproxy"))} >>/etc/haproxy/haproxy.cfg; systemctl restart haproxy`);
  for (const name of ["one", "two"]) {
    await one.untilSucceeds(`busybox wget -qO- http://10.0.0.1/cgi-bin/page | grep -x ${name}`);
  }
  await one.run(`systemd-run --quiet --unit=load sh -c ${quoted(LOAD)}`);
  await one.untilSucceeds("grep two /root/pages");
  await two.powerOff();
  await one.untilSucceeds("touch /root/stop; ! systemctl is-active load");
  equal(await one.run("sort -u /root/pages"), "one\ntwo\n");
});

async function setUp(host: BootedDebian, name: string): Promise<void> {
  const unit = `${ORDER}[Service]\nExecStart=busybox httpd -f -p 8080 -h /srv`;
  await host.run(`set -e
    hostname ${name}; echo 127.0.1.1 ${name} >>/etc/hosts
    mkdir /etc/serf /srv/cgi-bin; touch /srv/health
    echo ${quoted(SLOW_PAGE)} >/srv/cgi-bin/page; chmod +x /srv/cgi-bin/page
    echo ${quoted(unit)} >/etc/systemd/system/web.service
    echo ${quoted(JSON.stringify(CONFIG))} >/etc/serf/serf.json
    echo '_serf ALL=(root) NOPASSWD: /usr/bin/systemctl' >/etc/sudoers.d/serf
    dpkg -i /shared/busybox.deb /shared/ours.deb
    systemctl start web`);
}
