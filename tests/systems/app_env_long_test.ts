/** `serf app env NAME KEY=VALUE` on a booted host. */
import { equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { deploy, failure, pack, testHost, WEB } from "./app_hosts.ts";
import { INSTALL } from "./service.ts";

const ENV = "serf app env shop";

testHost(
  "app env changes an application's variables",
  firstVersion,
  manual,
  awkwardValues,
  mistakes,
  ignoredInput,
  outdatedCopy,
  brokenBuild,
  staging,
  alteredCopy,
);

async function firstVersion(host: BootedDebian): Promise<void> {
  await host.run(`set -e; ${INSTALL}; serf init -access=group; systemctl restart serf
    serf app add shop web=8080/; printf '# kept\\nOLD_TOKEN=1\\n' >/root/.env`);
  match(
    await failure(host, `${ENV} A=1`),
    /^shop is not deployed .* first version: serf rollout .* -file=\.env shop VERSION\n$/,
  );
  await deploy(host, "v1", WEB, "-file=.env");
}

async function manual(host: BootedDebian): Promise<void> {
  const { text } = codeBlocks(await readDocument("docs/apps.md")).find(({ text }) => text.includes("-unset"));
  const output = await host.run(`set -e; exec 2>&1; cd /root; echo 's3cret#2' >password.txt\n${text}`);
  equal(output.match(/^Done: 1 ok\. Retained$/gm).length, 2, output);
  equal(await host.run(ENV), "# kept\nLOG_LEVEL='debug'\nDATABASE_PASSWORD='s3cret#2'\n");
  ok(!(output + await host.run("journalctl; serf history; serf deployed -history shop")).includes("s3cret"));
}

async function awkwardValues(host: BootedDebian): Promise<void> {
  const [argument, lines] = [` it's "$(id)" -dry-run #\\n\u00e9=`, "-----BEGIN\r\n\tkey\r\n"];
  await host.run(`printf %s ${quoted(lines)} | ${ENV} A=${quoted(argument)} B=-`);
  equal(await host.run("serf app run shop printenv A B"), `${argument}\n${lines}\n`);
  await host.run(`printf 'pass\\n\\n' | ${ENV} A=- && printf '{\\r\\n"a": 1}\\r\\n' | ${ENV} B=-`);
  equal(await host.run("serf app run shop printenv A B"), 'pass\n{\n"a": 1}\n\n');
}

async function mistakes(host: BootedDebian): Promise<void> {
  const before = await host.run(ENV);
  const refusals = [
    ["serf app env A=s3cret", /^Put the application name first/],
    [`${ENV} A= s3cret`, /^Invalid argument 2 /],
    [`${ENV} -unset=A=s3cret`, /^Invalid -unset/],
    [`${ENV} A=s3cret -unset A`, /named twice/],
    [`${ENV} s3cret`, /To print the variables/],
    [`${ENV} unset s3cret`, /-unset=KEY/],
    [`${ENV} s3cret.env`, /-file=\.env=FILE/],
    [`${ENV} -unset B s3cret`, /repeat the flag/],
    ["serf app env set shop A=s3cret", /serf app env NAME KEY=VALUE/],
    ["serf app config:set shop A=s3cret", /serf app env NAME KEY=VALUE/],
    [`${ENV} PORT=1`, /^PORT cannot be set/],
    [`${ENV} A=- B=-`, /only once/],
    [`echo | ${ENV} A=-`, /^Standard input is empty/],
    [`yes s3cret | ${ENV} A=-`, /longer than 128 KiB/],
    [`printf 's3cret\\377' | ${ENV} A=-`, /cannot be written/],
    [`runuser -u nobody -- ${ENV} A=s3cret`, /^Only root can/],
  ];
  for (const [command, pattern] of refusals) {
    const output = await failure(host, `${command} 2>&1`);
    match(output, pattern);
    ok(!output.includes("s3cret"), output);
  }
  match(await host.run(`${ENV} A=1 -dry-run`), /^Would change A in shop v1/);
  equal(await host.run(ENV), before);
}

async function ignoredInput(host: BootedDebian): Promise<void> {
  const notesOf = (command: string) => host.run(`cd /root; ${command} 2>&1 >/dev/null`);
  await host.run(
    "cd /root; echo PASSWORD=s3cret-old >prod.env; touch empty; echo shop >apps; echo serf app env shop >job.sh",
  );
  equal(await host.run(`${ENV} </root/prod.env 2>/dev/null`), await host.run(ENV));
  for (
    const command of [
      `${ENV} <empty`,
      `${ENV} </dev/null`,
      `echo | ${ENV}`,
      `${ENV} -dry-run A=- <prod.env`,
      "while read a; do serf app env $a; done <apps",
      "bash <job.sh",
    ]
  ) {
    ok(!(await notesOf(command)).includes("ignored"), command);
  }
  match(await notesOf(`${ENV} -dry-run A=1 <prod.env`), /standard input is ignored/);
  const [, advised] = /^Note: .* standard input is ignored\. .*run: (.*)\n$/.exec(
    await notesOf(`${ENV} <prod.env`),
  );
  await host.run(advised.replace("FILE", "/root/prod.env").replace("VERSION", "v1"));
  equal(await host.run(ENV), "PASSWORD=s3cret-old\n");
}

async function outdatedCopy(host: BootedDebian): Promise<void> {
  const notes = await host.run(`${ENV} PASSWORD=s3cret-new 2>&1 >/dev/null`);
  match(notes, /other copies of \.env are now outdated.* Omit -file=\.env .*\n$/);
  match(await deploy(host, "v2", WEB), /installed v2$/m);
  await host.run("systemctl disable shop-web");
  const output = await deploy(host, "v3", WEB, "-file=.env=prod.env");
  match(output, /installed v3\. web is disabled, .*\. Changed in \.env: PASSWORD$/m);
  ok(!(notes + output + await host.run("journalctl; serf history")).includes("s3cret"));
}

async function brokenBuild(host: BootedDebian): Promise<void> {
  await deploy(host, "v4", `${WEB}build: test -z "$BREAK"\n`);
  match(await failure(host, `${ENV} BREAK=1 2>&1`), /\nDone: .*\nThe change failed and was undone\. .*\n$/);
  equal(await host.run(ENV), "PASSWORD=s3cret-old\n");
}

async function staging(host: BootedDebian): Promise<void> {
  const { text } = codeBlocks(await readDocument("docs/apps.md")).find(({ text }) =>
    text.includes("staging")
  );
  await pack(host, { Procfile: WEB, health: "" });
  await host.run(`set -e; cd /root; echo PASSWORD=staging >staging.env\n${text}`);
  await host.run("serf app env shop-staging A=1");
  equal(await host.run("serf app env shop-staging"), "PASSWORD=staging\nA='1'\n");
  equal(await host.run(ENV), "PASSWORD=s3cret-old\n");
}

async function alteredCopy(host: BootedDebian): Promise<void> {
  await host.run("serf app run shop sh -c 'echo LD_PRELOAD=/tmp/planted >>../env'");
  match(await failure(host, `${ENV} A=1`), /differs from the file that was sent/);
}
