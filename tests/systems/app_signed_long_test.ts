/** Follows docs/signing.md on booted hosts. `lb` also stands in for the laptop and the CI job. */
import { deepEqual, equal, match } from "../support/assert.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { failure, pack, ROOT, startStrictAgent, WEB } from "./app_hosts.ts";
import { testServices } from "./service.ts";
import { copy, prepare, Reader } from "./tutorial_hosts.ts";

const [TURN_ON, SIGN, SEND_SIGNATURE, SIGN_VARIABLE, SEND_VARIABLE, CI_COMMAND, CI_JOB] = codeBlocks(
  await readDocument("docs/signing.md"),
).filter(({ text }) => text.startsWith("# "));
const ADD = "serf app add shop web=8080/health";
const ROLLOUT = "cd /root; serf rollout -retain -observe=0";
const PROCFILE = `build: echo built >>"$DATA_DIR/builds"\n${
  WEB.replace(":", ': ln -sf "$DATA_DIR/health" .; echo $WORD >health; exec')
}`;
const SERVED =
  "for page in index.html health; do busybox wget -qO- http://127.0.0.1:8080/$page; echo; done | xargs";

testServices(
  "a running application keeps working when signing is turned on, rotated and turned off",
  3,
  async (hosts, shared) => {
    await prepare(hosts, shared);
    const site = { hosts, reader: new Reader(hosts) };
    for (
      const step of [
        startUnsigned,
        turnOn,
        addHost,
        refuseForgery,
        rollBack,
        changeVariable,
        deployFromCi,
        rotate,
        turnOff,
      ]
    ) {
      await step(site);
    }
  },
);

async function expectServed([, ...webs], text) {
  deepEqual(await Promise.all(webs.map((host) => host.run(SERVED))), [`${text}\n`, `${text}\n`]);
}

function signing(version, key = "key") {
  return `cd /root; ${SIGN.text.replace("v4", version).replace("-f key", `-f ${key}`)}`;
}

async function startUnsigned({ hosts: [lb, web1, web2] }) {
  const [secret] = /^serf\d:.*/m.exec(await startStrictAgent(lb, "serf init -access=group"));
  for (const host of [web1, web2]) await startStrictAgent(host, `echo ${secret} | serf init -join=-`);
  await web1.run(ADD);
  await lb.untilSucceeds("serf status | grep '3 members: 3 alive'");
  await pack(lb, { Procfile: PROCFILE, "index.html": "v4" });
  await lb.run(`echo WORD=one >/root/.env; ${ROLLOUT} -file=app.tar.gz -file=.env shop v4`);
  await lb.run(`cd /root; ssh-keygen -q -t ed25519 -N '' -f key; echo "release $(cat key.pub)" >signers`);
  for (const host of [web1, web2]) await copy("/root/signers", lb, host, "/etc/serf/signers");
}

async function turnOn({ hosts: [lb, web1], reader }) {
  await reader.runOn("lb", SIGN);
  match(await failure(lb, `cd /root; ${SEND_SIGNATURE.text}`), /^web1 +FAILED .* with -signers/m);
  const process = () => web1.run("systemctl show -P InvocationID shop-web");
  const before = await process();
  await reader.runOn("web1", TURN_ON);
  match(await web1.run(`chmod 600 /etc/serf/signers; ${ADD}`), /Warning: the agent's user _serf cannot read/);
  match(await web1.run(`chmod 644 /etc/serf/signers; ${ADD}`), /accepts only versions signed/);
  equal(await process(), before);
  await reader.follow(SEND_SIGNATURE);
  match(await lb.run("serf deployed -log=web1 shop"), /^Signed by release$/m);
  equal(await web1.run(`cat ${ROOT}/data/builds`), "built\n");
}

async function addHost({ hosts }) {
  await hosts[2].run(`${ADD} -signers=/etc/serf/signers`);
  await hosts[0].untilSucceeds("serf services | xargs | grep -x 'shop-web 2 of 2'");
  match(await hosts[0].run("serf deployed -log=web2 shop"), /^Signed by release$/m);
  await expectServed(hosts, "v4 one");
}

async function refuseForgery({ hosts }) {
  const forged = `echo WORD=evil >/root/.env; ${ROLLOUT} -keep-files -file=.env shop v4`;
  match(await failure(hosts[2], forged), /FAILED .*\.env differs/);
  await expectServed(hosts, "v4 one");
}

async function rollBack({ hosts }) {
  const [lb] = hosts;
  await pack(lb, { Procfile: "web: false\n" });
  await lb.run(`cp /root/serf.sig /root/v4.sig; ${signing("broken")}`);
  const flags = "-auto-rollback -check-timeout=10s -keep-files -file=app.tar.gz -file=serf.sig";
  const { stdout } = await lb.try(`${ROLLOUT} ${flags} shop broken`);
  match(stdout, /FAILED .*the check[^]*^web\d +ok/m);
  await expectServed(hosts, "v4 one");
}

async function changeVariable({ hosts, reader }) {
  await hosts[0].run("cd /root; rm app.tar.gz; mv v4.sig serf.sig; echo WORD=two >.env");
  await reader.runOn("lb", SIGN_VARIABLE);
  await reader.follow(SEND_VARIABLE);
  await expectServed(hosts, "v4 two");
}

async function deployFromCi({ hosts, reader }) {
  const [lb] = hosts;
  await lb.run("systemctl start ssh");
  await lb.run(
    `cd /root; ssh-keygen -q -t ed25519 -N '' -f ci_key; mkdir -p .ssh; ssh-keyscan 10.0.0.1 >.ssh/known_hosts
    useradd --create-home --groups serf ci; install -d -m 755 ~ci/.ssh`,
  );
  await reader.follow(CI_COMMAND);
  await pack(lb, { Procfile: PROCFILE, "index.html": "v5" });
  await lb.run(`cd /root; ENV_SUM=$(sha256sum .env); ${CI_JOB.text}`);
  await expectServed(hosts, "v5 two");
}

async function rotate({ hosts }) {
  const [lb, ...webs] = hosts;
  await lb.run(`cd /root; ssh-keygen -q -t ed25519 -N '' -f new; echo "next $(cat new.pub)" >signers`);
  for (const host of webs) await copy("/root/signers", lb, host, "/etc/serf/signers");
  match(await failure(lb, `${ROLLOUT} shop v4`), /FAILED .*a key that is not in/);
  await lb.run(`${signing("v5", "new")}\n${ROLLOUT} -keep-files -file=serf.sig shop v5`);
  match(await lb.run("serf deployed -log=web1 shop"), /^Signed by next$/m);
}

async function turnOff({ hosts }) {
  const [lb, ...webs] = hosts;
  for (const host of webs) await host.run(`${ADD} -signers=none && ! grep signers /etc/serf/app-shop.json`);
  await lb.run(`${ROLLOUT} -keep-files -drop=serf.sig shop v5`);
  await expectServed(hosts, "v5 two");
  await lb.run(`${ROLLOUT} -file=app.tar.gz -file=.env shop v5`);
  await expectServed(hosts, "v5 two");
}
