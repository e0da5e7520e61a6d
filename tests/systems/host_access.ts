/** Checks who may do what on a booted host after `serf init`. */
import { equal, match } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { readDocument } from "../support/documents.ts";

/** The line that the manual gives for handlers that use another client. */
export const EXPORT_TOKEN = /add this line: `(.+?)`/.exec(await readDocument("docs/tokens.md"))![1]!;

const NOBODY = "runuser -u nobody --";
const MEMBER = "runuser -u alice --";
const WAYS_TO_THE_KEY = [
  "serf init -print",
  "serf keys -list",
  "/shared/hashicorp-serf keys -list",
  "cat /var/lib/serf/keyring.json",
  "cat /run/serf/admin.token",
];
const WAYS_TO_DEPLOY = [
  "serf rollout deploy bad",
  "serf rollout -stop deploy",
  "serf deployed -log=web1 deploy",
  "serf event deploy bad",
  "serf retained -delete deploy",
  "/shared/hashicorp-serf event deploy bad",
  "cat /run/serf/write/token",
];

export async function checkAccess(host: BootedDebian): Promise<void> {
  await host.run("id alice || { useradd alice && usermod -aG serf alice; }");
  match(await host.run(`${NOBODY} serf members`), /alive/);
  match(await host.run(`${NOBODY} /shared/hashicorp-serf members`), /alive/);
  for (const command of [...WAYS_TO_THE_KEY, ...WAYS_TO_DEPLOY]) await isDenied(host, `${NOBODY} ${command}`);
  for (const command of WAYS_TO_THE_KEY) await isDenied(host, `${MEMBER} ${command}`);
  match(await host.run("sudo serf init -print"), /^serf2:/);

  // A reload runs further commands of the unit, which must leave the group of the token as it is.
  const handler =
    `query:mark=serf tags -set ours=yes && ${EXPORT_TOKEN} && /shared/hashicorp-serf tags -set theirs=yes`;
  const config = quoted(JSON.stringify({ event_handlers: [handler] }));
  await host.run(`echo ${config} >/etc/serf/mark.json; systemctl reload serf`);
  await host.run(`${MEMBER} serf query -first -timeout=5m -node=$(hostname) mark`);
  match(await host.run("serf members -name=$(hostname) -tag ours=yes -tag theirs=yes"), /alive/);
}

/** @param host has the package `cron`, and has passed {@linkcode checkAccess}. */
export async function checkCron(host: BootedDebian): Promise<void> {
  await host.run(`set -e
    echo '@reboot root serf tags -set cron=yes && touch /tmp/by-root' >/etc/cron.d/jobs
    echo '@reboot alice serf event nightly && touch /tmp/by-alice' >>/etc/cron.d/jobs
    rm -f /run/crond.reboot; systemctl restart cron`);
  await host.untilSucceeds("ls /tmp/by-root /tmp/by-alice");
}

async function isDenied(host: BootedDebian, command: string): Promise<void> {
  const { code, stdout } = await host.try(command);
  equal(code, 1, `${command}\n${stdout}`);
  match(stdout, /Permission denied/, command);
}
