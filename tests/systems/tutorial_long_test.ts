/** Runs docs/tutorial.md, and then the other guides' recipes for the same hosts, in three booted Debians. */
import { equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { example } from "../support/discovery_examples.ts";
import { type CodeBlock, codeBlocks, readDocument } from "../support/documents.ts";
import { checkAccess, checkCron } from "./host_access.ts";
import { checkRollouts } from "./rollouts.ts";
import { testServices } from "./service.ts";
import { build, copy, prepare, Reader, serveRelease, underLoad, untilServed } from "./tutorial_hosts.ts";

const BLOCKS = codeBlocks(await readDocument("docs/tutorial.md"));
const [FIRST_HOST, JOIN, ADD, DEPLOY, HAPROXY, NEXT_VERSION, BREAK, ...OTHERS] = BLOCKS;
const RECIPE_PAGES = await Promise.all(
  ["deploy", "remove-host", "access", "tokens"].map((name) => readDocument(`docs/${name}.md`)),
);
const RECIPES = RECIPE_PAGES.flatMap(codeBlocks).filter(({ text }) => text.startsWith("# on "));

Deno.test("the tutorial configures the load balancer as discovery.md does", async () => {
  const [, dns] = codeBlocks(await readDocument("docs/discovery.md")).filter(({ language }) =>
    language === "json"
  );
  for (const text of [example("haproxy").replace("_web.", "_shop-web."), dns!.text.trim()]) {
    ok(HAPROXY.text.includes(text), text);
  }
});

Deno.test("the tutorial reaches the first deployment in at most eight commands, without writing a file on a web host", () => {
  const script = [FIRST_HOST, JOIN, ADD, DEPLOY].map(({ text }) => text).join("");
  const commands = script.replace(/<<'END'\n[^]*?^END$|^#.*\n/gm, "").trim().split(/\n|;|&&/);
  ok(commands.length <= 8, commands.join("\n"));
  for (const { text } of BLOCKS.filter(({ text }) => text.startsWith("# on web"))) {
    ok(!/[<>{]/.test(text), text);
  }
});

testServices(
  "the tutorial leads from three new hosts to a rollout behind HAProxy",
  3,
  async (hosts, shared) => {
    const [lb, web1, web2] = hosts as [BootedDebian, BootedDebian, BootedDebian];
    const reader = new Reader(hosts);
    await prepare(hosts, shared);
    await serveRelease(hosts, shared);
    equal(OTHERS.length, 0);
    for (const block of [FIRST_HOST, JOIN, ADD, DEPLOY]) await reader.follow(block);
    for (const block of [JOIN, ADD]) await reader.runOn("web2", block);
    await lb.untilSucceeds("serf deployed | grep 'v1  *web1, web2'");
    await reader.follow(HAPROXY);
    await untilServed(lb, "v1 on web1", "v1 on web2");

    const pages = await underLoad(lb, "v2", () => reader.follow(NEXT_VERSION));
    match(pages, /^(?:v1 on web\d\n)+v2 on web1\nv2 on web2\n$/);

    equal(await underLoad(lb, "v2", () => reader.follow(failing(BREAK))), "v2 on web1\nv2 on web2\n");

    // The sender has left when the new host joins.
    await rebuild(web2);
    await lb.run("rm /root/app.tar.gz; systemctl stop serf");
    await web1.untilSucceeds("serf members -status=left | grep lb");
    reader.secret = (await web1.run("serf init -print")).trim();
    for (const block of [JOIN, ADD]) await reader.runOn("web2", block);
    await web2.untilSucceeds("busybox wget -qO- http://127.0.0.1:8080 | grep -x 'v2 on web2'");
    await lb.run("systemctl start serf && serf join 10.0.0.2");
    await untilServed(lb, "v2 on web1", "v2 on web2");
    await checkRollouts(hosts, shared);

    for (const host of hosts) {
      await checkAccess(host);
      await checkCron(host);
    }
    ok(!(await lb.try("serf doctor")).stdout.includes("key-readable"));
    await checkOtherUnits(lb);
    await followRecipes(reader, hosts);
  },
);

/** The same block, whose last command must end with the exit code 1. */
function failing(block: CodeBlock): CodeBlock {
  return { ...block, text: `${block.text.trimEnd()} && exit 1 || test $? = 1` };
}

/** The strict agent may not choose the group of a file. An agent of root owns other directories. */
async function checkOtherUnits(host: BootedDebian): Promise<void> {
  const dropIns = "/etc/systemd/system/serf.service.d";
  const restart = "systemctl daemon-reload && systemctl restart serf";
  await host.run(`install -D -m 644 -t ${dropIns} $(dpkg -L serf | grep -m 1 10-strict.conf) && ${restart}`);
  await checkAccess(host);
  await host.run(`printf '[Service]\\nUser=root\\n' >${dropIns}/user.conf && ${restart}`);
  await checkAccess(host);
  await host.run(`rm -r ${dropIns} && ${restart}`);
}

async function followRecipes(reader: Reader, hosts: readonly BootedDebian[]): Promise<void> {
  const [lb, web1] = hosts as [BootedDebian, BootedDebian];
  const [account, job, purge, forget, makeKey, useKey, review, tokens, ...others] = RECIPES;
  equal(others.length, 0);
  // web1 stands for the machine of the CI job.
  await lb.run("systemctl start ssh");
  await web1.run(
    "cd /root; ssh-keygen -q -t ed25519 -N '' -f ci_key; mkdir -p .ssh; ssh-keyscan 10.0.0.1 >.ssh/known_hosts",
  );
  await copy("/root/ci_key.pub", web1, lb);
  await reader.follow(account!);
  await web1.run(build("v4"));
  await reader.runOn("web1", job!);
  await untilServed(lb, "v4 on web1", "v4 on web2");

  await reader.follow(purge!);
  await reader.follow(forget!);
  await web1.untilSucceeds("serf members >/root/members && ! grep web2 /root/members");

  const config = await web1.run("cat /etc/serf/cluster.json");
  await reader.follow(makeKey!);
  await copy("/root/new.key", lb, web1);
  const key = (await lb.run("cat /root/new.key")).trim();
  await reader.follow(useKey!);
  await lb.untilSucceeds(`serf keys -list | grep -F '${key}' | grep -F '[2/2]'`);
  equal(await lb.run("serf keys -list | grep -c '/2]'"), "1\n");
  await reader.follow(review!);
  equal(await web1.run("cat /etc/serf/cluster.json"), config);

  await reader.follow(tokens!);
  match((await lb.try("runuser -u nobody -- serf members")).stdout, /Authentication required/);
  await lb.run("systemctl restart serf && serf init -print && runuser -u ci -- serf event hello");
}

/** Makes a web server a new host, which has never seen a rollout. */
async function rebuild(host: BootedDebian): Promise<void> {
  await host.run("serf app remove shop | sed -n 's/^To delete all that: //p' | sh -e");
  await host.run("apt-get purge -y serf && rm -r /etc/serf");
  equal(await host.run("find /var/lib -path '/var/lib/serf*' ! -name serf-apps"), "");
}
