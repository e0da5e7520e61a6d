/** An application that keeps its data in its own directory, as frameworks do by default. */
import { equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { addShop, failure, installing, pack, ROLLOUT, ROOT, testHost, WEB } from "./app_hosts.ts";

const DATABASE = "storage/production.sqlite3";
/** The worker keeps the database open, so the last rows are only in the write-ahead log. */
const PROCFILE = `${WEB}release: sh migrate
worker: (echo 'pragma journal_mode=wal; select count(*) from orders;'; sleep infinity) | sqlite3 ${DATABASE}
`;
const MIGRATE = `test ! -e "$DATA_DIR/newer-schema" && mkdir -p storage &&
  sqlite3 ${DATABASE} 'create table if not exists orders (item)'`;
const RUNS = "systemctl show -P InvocationID shop-web shop-worker";
const ORDERS = `serf app run shop sqlite3 ${DATABASE} 'select item from orders'`;

testHost(
  "an application loses no data that it writes into its own directory",
  installing("sqlite3"),
  addShop,
  refusal,
  pastedSteps,
  cacheDatabase,
  uploads,
  oldMigration,
);

async function rollOut(host: BootedDebian, version: string): Promise<string> {
  await pack(host, { Procfile: PROCFILE, migrate: MIGRATE, "index.html": version });
  return await host.run(`${ROLLOUT} -keep-files shop ${version}`);
}

async function refusal(host: BootedDebian): Promise<void> {
  await pack(host, { Procfile: PROCFILE, migrate: MIGRATE, "index.html": "v1" });
  await host.run(`${ROLLOUT} shop v1`);
  await host.run(`serf app run shop sqlite3 ${DATABASE} "insert into orders values ('book')"`);
  const runs = await host.run(RUNS);
  match(
    await failure(host, "serf app env shop LOG_LEVEL=debug"),
    /SQLite database storage\/production\.sqlite3, .* or -disposable on this host/,
  );
  equal(await host.run(RUNS), runs);
  match(await host.run("serf app restart shop"), /^Done: 1 ok/m);
  equal(await host.run(ORDERS), "book\n");
}

async function pastedSteps(host: BootedDebian): Promise<void> {
  await host.run(`serf app run shop sqlite3 ${DATABASE} "insert into orders values ('pen')"`);
  const output = await failure(host, "serf app env shop LOG_LEVEL=debug");
  await host.run(`umask 077; cd /root; ${/^ +(serf app persist .*)$/m.exec(output)[1]}`);
  await host.run("systemctl is-active shop-web && systemctl is-active shop-worker");
  equal(await host.run(ORDERS), "book\npen\n");
  match(await host.run("serf app env shop LOG_LEVEL=debug"), /^Done: 1 ok/m);
  equal(await host.run(`${ORDERS}; serf app run shop printenv LOG_LEVEL`), "book\npen\ndebug\n");
}

async function cacheDatabase(host: BootedDebian): Promise<void> {
  for (const name of ["first.db", "second.db"]) {
    await host.run(`serf app run shop sqlite3 ${name} 'create table entries (value)'`);
    const output = await failure(host, "serf app env shop LOG_LEVEL=info");
    await host.run(/^ +(serf app add -disposable.*)$/m.exec(output)[1]);
  }
  match(await host.run("serf app add shop"), /: first\.db, second\.db$/m);
  ok(!(await host.run("serf app env shop LOG_LEVEL=info")).includes(".db"));
}

async function uploads(host: BootedDebian): Promise<void> {
  await host.run("serf app run shop sh -c 'echo cat >storage/cat.jpg'");
  match(await failure(host, "serf app env shop LOG_LEVEL=warn"), /^ +serf app persist shop storage$/m);
  await host.run("serf app run shop mv storage/cat.jpg storage/cat.log");
  match(await rollOut(host, "v2"), /stay behind in .*: storage\/cat\.log/);
  await host.run("serf app run shop sh -c 'echo dog >storage/dog.jpg'");
  const { text } = codeBlocks(await readDocument("docs/apps.md")).find(({ text }) =>
    text.includes("persist")
  );
  await host.run(text);
  for (const version of ["v3", "v4"]) await rollOut(host, version);
  equal(await host.run(`${ORDERS}; serf app run shop cat storage/dog.jpg`), "book\npen\ndog\n");
  equal(await host.run(`cd ${ROOT}/rescued; find . -type f`), "./v1/storage/cat.log\n");
  const NOTE = `serf doctor | tr -s ' \\n' ' ' | grep 'moved to ${ROOT}/rescued on '`;
  await host.untilSucceeds(NOTE);
  await host.run(`rm -r ${ROOT}/rescued/v1`);
  await host.untilSucceeds(`! { ${NOTE}; }`);
}

async function oldMigration(host: BootedDebian): Promise<void> {
  await host.run("cp /root/app.tar.gz /root/v4.tar.gz");
  await rollOut(host, "v5");
  await host.run(`touch ${ROOT}/data/newer-schema; cp /root/v4.tar.gz /root/app.tar.gz`);
  const output = await failure(host, `${ROLLOUT} -keep-files shop v4`);
  await host.run(/`(serf rollback shop v4)`/.exec(output)[1]);
  equal(await host.run("serf app run shop cat index.html"), "v4");
}
