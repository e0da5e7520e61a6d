/** What happens to the files that an application writes into its own directory. */
import { prepare } from "../../../lib/app/deploy_steps.ts";
import { declareScript, persistScripts } from "../../../lib/app/persisted_paths.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { testHost } from "./step_host.ts";

/** Writes a file that looks like an SQLite database, and ends with `content`. */
const database = (path: string, content = "rows") =>
  `mkdir -p "$(dirname '${path}')" && printf 'SQLite format 3\\0%496s' ${content} >'${path}'`;
const inApp = (host, command: string) => host.sh(`cd current/app && ${command}`);
const write = (...paths: string[]) =>
  paths.map((path) => `mkdir -p "$(dirname '${path}')" && echo 1 >>'${path}'`).join(" && ");
const deployAll = async (host, ...names: string[]) => {
  for (const name of names) await host.deploy(await host.pack(name));
};

/** Does what `serf app persist` does while the processes are stopped. @returns why it cannot. */
async function persist(host, path: string): Promise<string> {
  const { check, move } = persistScripts(host.root, path);
  const problem = await host.sh(`mkdir -p data; ${check}`);
  return problem || await host.sh(`true; ${move}`);
}

testHost(
  "a database fails a rollout before the build, but not a restart, rollback or catch-up",
  async (host) => {
    const [v1, v2] = [await host.pack("v1"), await host.pack("v2")];
    await host.deploy(v1);
    await inApp(host, database("storage/my data"));
    await host.takeLog();
    for (const trigger of ["rollout", ""]) {
      const output = await host.refusal(v2, trigger);
      match(output, /^ {2}serf app persist shop 'storage\/my data'$/m);
      match(output, /^ {2}serf app add -disposable='storage\/my data' shop$/m);
      match(output, /without the SQLite database storage\/my data, .* -disposable on this host\n$/);
    }
    equal(await host.deploy(v1), "installed v1\n");
    deepEqual(await host.takeLog(), []);
    for (const trigger of ["rollback", "catch-up"]) {
      match(await host.deploy(v2, trigger), /stay behind in .*versions\/1\/app: storage\/my data\n$/);
      await host.deploy(v1);
    }
  },
);

testHost("uploads fail a rollout before the build, but not a restart, rollback or catch-up", async (host) => {
  const [v1, v2] = [await host.pack("v1"), await host.pack("v2")];
  await host.deploy(v1);
  await inApp(host, write("media/2027/01/a.jpg", "media/b.jpg", "state.json"));
  await host.takeLog();
  const output = await host.refusal(v2);
  match(output, /^ {2}serf app persist shop media state\.json$/m);
  match(output, /^ {2}serf app add -disposable=media shop\n {2}serf app add -disposable=state\.json shop$/m);
  match(output, /without the new files at media and elsewhere, .* -disposable on this host\n$/);
  equal(await host.deploy(v1), "installed v1\n");
  deepEqual(await host.takeLog(), []);
  for (const trigger of ["rollback", "catch-up"]) {
    match(await host.deploy(v2, trigger), /stay behind in .*: media\/2027\/01\/a\.jpg, /);
    await host.deploy(v1);
  }
  await host.refusal(await host.pack("v1", { env: "A=missed" }));
  host.disposable = ["state.json"];
  equal(await persist(host, "media"), "");
  equal(await host.deploy(v2), "installed v2\n");
  equal(await inApp(host, "cat media/b.jpg"), "1");
});

testHost("a refusal never suggests a directory whose link would hide files of the version", async (host) => {
  const edit = write("storage/.keep", "public/app.css", "public/img/logo.png", "var/cache/compiled");
  await host.deploy(await host.pack("v1", { edit }));
  const uploads = write("storage/ab/cd/key", "public/uploads/1/a", "public/img/b");
  await inApp(
    host,
    `${uploads}; ${database("storage/a.db")}; ${database("db/b.db")}; ${write("db/b.db-wal")}`,
  );
  const output = await host.refusal(await host.pack("v2"));
  match(output, /^ {2}serf app persist shop db\/b\.db public\/img\/b public\/uploads storage$/m);
  match(output, /^Don't persist a directory that also has files from the archive/m);
  host.disposable = ["db", "public", "storage"];
  await inApp(host, write("var/files/c"));
  match(await host.refusal(await host.pack("v2")), /persist shop var\/files$/m);
});

testHost("files that are not data are only named and rescued", async (host) => {
  await deployAll(host, "v1");
  const paths = [
    "a/b.log",
    "a/b.log.2027-01-08.gz",
    "run/a.pid",
    "a.lock",
    "nohup.out",
    "core.7",
    ".next/trace",
  ];
  await inApp(host, `${write("name", ...paths)}; touch empty`);
  match(await host.deploy(await host.pack("v2")), /stay behind .* and 6 more\n$/);
  await inApp(host, `rm ../built-files; ${write("upload")}`);
  match(await host.deploy(await host.pack("v3")), /stay behind .*upload\n$/);
  await deployAll(host, "v4", "v5");
  equal(await host.sh("find rescued/v1 -type f | wc -l; cat rescued/v2/upload"), "9\n1");
});

testHost(
  "what `release` writes into a version that has run fails no rollout, but is rescued",
  async (host) => {
    const v1 = await host.pack("v1", { procfile: `web: x\nrelease: ${write("static/a.css")}` });
    await host.deploy(v1, "catch-up");
    await inApp(host, write("media/a.jpg"));
    await host.deploy(v1);
    match(await host.refusal(await host.pack("v2")), /persist shop media$/m);
    host.disposable = ["media"];
    await deployAll(host, "v2", "v3", "v4");
    equal(await host.sh("cd rescued; find . -type f"), "./v1/static/a.css");
  },
);

testHost("a database is rescued whole, even if only its file or only its log has changed", async (host) => {
  const procfile = `web: x\nbuild: ${database("a.db")}; ${database("b.db")}; ${write("b.db-wal")}`;
  await host.deploy(await host.pack("v1", { procfile }));
  await inApp(host, `${write("a.db-wal")}; ${database("b.db", "other")}`);
  for (const name of ["v2", "v3", "v4"]) await host.deploy(await host.pack(name), "catch-up");
  equal(await host.sh("ls rescued/v1 | xargs"), "a.db a.db-wal b.db b.db-wal");
});

testHost("paths can be persisted before the first deployment", async (host) => {
  const paths = ["media/new", "storage", "db/a.sqlite3"];
  for (const _ of ["first run", "repeat"]) await host.sh(`mkdir -p data; ${declareScript(host.root, paths)}`);
  equal(await host.sh("wc -l <data/.serf-persisted"), "3");
  const procfile = "web: x\nrelease: echo row >>db/a.sqlite3 && echo 1 >>media/new/a";
  await host.deploy(await host.pack("v1", { procfile, edit: write("storage/views/first") }));
  await inApp(host, write("storage/upload"));
  await host.deploy(await host.pack("v2", { procfile, edit: write("storage/views/second") }));
  equal(
    await inApp(host, "cat db/a.sqlite3 media/new/a storage/upload | xargs; ls storage/views"),
    "row row 1 1 1\nfirst",
  );
});

testHost("undoing a move keeps what was written since, and what was persisted before", async (host) => {
  await deployAll(host, "v1");
  await inApp(
    host,
    `${database("a.db", "old")}; ${write("a.db-wal", "storage/upload", "storage/inner", "media/a")}`,
  );
  equal(await persist(host, "storage/inner"), "");
  for (const [path, file] of [["a.db", "a.db-wal"], ["media", "media/b"], ["storage", "storage/later"]]) {
    const { probe, move, undo } = persistScripts(host.root, path);
    const probed = await host.sh(`true; ${probe}`);
    await host.sh(`true; ${move}`);
    await host.sh(write(`data/${file}`));
    await host.sh(`true; ${undo(probed)}`);
  }
  equal(await inApp(host, "find . -type l"), "./storage/inner");
  equal(await inApp(host, "cat a.db-wal media/* storage/* | wc -l; tail -c 3 a.db"), "7\nold");
  equal(await host.sh("cat data/.serf-persisted; ls data"), "storage/inner\nstorage");
  for (const path of ["a.db", "media", "storage"]) equal(await persist(host, path), "");
});

testHost("undoing a move deletes nothing behind the link of a path inside it", async (host) => {
  await host.sh(`mkdir -p data; ${declareScript(host.root, ["a/b", "a/b/c"])}`);
  await deployAll(host, "v1");
  await inApp(host, write("a/b/c/upload"));
  const { probe, move, undo } = persistScripts(host.root, "a");
  const probed = await host.sh(`true; ${probe}`);
  for (const script of [move, undo(probed)]) await host.sh(`true; ${script}`);
  equal(await inApp(host, "find . -type l; cat a/b/c/upload"), "./a/b\n1");
});

testHost("a database from the archive or the build counts only once it has changed", async (host) => {
  const files = {
    procfile: `web: x\nworker: x\nbuild: ${database("built.db")}`,
    edit: database("shipped.db"),
  };
  await host.deploy(await host.pack("v1", files));
  await inApp(host, "touch shipped.db-wal; truncate -s 32K shipped.db-shm; chmod -R g+r .");
  equal(await host.deploy(await host.pack("v2", files)), "installed v2\n");
  await inApp(host, `echo rows >shipped.db-wal; ${database("built.db", "other")}`);
  match(await host.refusal(await host.pack("v3")), /persist shop built\.db shipped\.db$/m);
  host.disposable = ["built.db", "shipped.db"];
  equal(await host.deploy(await host.pack("v3")), "installed v3\n");
});

testHost("of the files that `release` writes, only a database counts", async (host) => {
  const procfile = `web: x\nworker: x\nrelease: echo 1 >style.css; ${database("a.db")}`;
  await host.deploy(await host.pack("v1", { procfile }));
  match(await host.deploy(await host.pack("v2"), "rollback"), /app: a\.db\n$/);
});

testHost("temporary files, logs, caches and linked files are ignored", async (host) => {
  await deployAll(host, "v1");
  const paths = [
    "tmp/cache/a.db",
    "log/a",
    "a/__pycache__/b",
    "storage/logs/a",
    "app.log",
    "../../../data/a.db",
  ];
  await inApp(
    host,
    `${paths.map((path) => database(path)).join("; ")}; ln -s ../../../data all; ln -s all/a.db .`,
  );
  equal(await host.deploy(await host.pack("v2")), "installed v2\n");
  await deployAll(host, "v3", "v4");
  equal(await host.sh("ls data; test ! -e rescued"), "a.db");
});

testHost("a standalone Next.js server's data counts, but not its rendered pages", async (host) => {
  await deployAll(host, "v1");
  const paths = ["shop.db", ".next/cache/a", ".next/server/app/index.html"];
  await inApp(host, paths.map((path) => database(`.next/standalone/${path}`)).join("; "));
  match(await host.refusal(await host.pack("v2")), /persist shop \.next\/standalone\/shop\.db$/m);
});

testHost(
  "written files are named in the result, and moved aside when their version is deleted",
  async (host) => {
    await deployAll(host, "v1");
    await inApp(
      host,
      `mkdir -p uploads/logs; cd uploads; echo 1 >logs/a; echo 2 >"$(printf 'caf\\351\\n')"; echo 3 >../-n
    echo 4 >old; touch -d 2001-01-01 old; echo 5 >000003.log; chmod 0 logs`,
    );
    match(
      await host.deploy(await host.pack("v2"), "rollback"),
      /: -n, uploads\/000003\.log, uploads\/caf.* and \d more\n$/,
    );
    await deployAll(host, "v3", "v4");
    deepEqual(await host.unpacked(), ["v2", "v3", "v4"]);
    equal(await host.sh("find rescued/v1 -type f -exec cat {} + | sort | xargs"), "1 2 3 4 5");

    await host.deploy(await host.pack("v1", { env: "A=1" }));
    await inApp(host, "echo 6 >./-n");
    for (const name of ["v5", "v6", "v7"]) await host.deploy(await host.pack(name, { env: "" }), "catch-up");
    equal(await host.sh("cat rescued/*/-n | sort | xargs"), "3 6");
  },
);

testHost("a version is kept if its files cannot be moved aside", async (host) => {
  await deployAll(host, "v1");
  await inApp(host, "echo 1 >upload; touch ../../../rescued");
  await host.deploy(await host.pack("v2"), "catch-up");
  await deployAll(host, "v3", "v4");
  equal(await host.sh("cat versions/1/app/upload"), "1");
});

testHost("a database is also found in a version that has no list of its built files", async (host) => {
  await host.deploy(await host.pack("v1", { edit: database("shipped.db") }));
  await inApp(host, `rm ../built-files; ${database("own.db")}`);
  match(await host.refusal(await host.pack("v2")), /persist shop own\.db$/m);
});

testHost("a persisted path reaches `release`, later versions and earlier ones", async (host) => {
  const files = { procfile: "web: tail -c 3 db/a.db\nworker: x" };
  const [v1, v2] = [await host.pack("v1", files), await host.pack("v2", files)];
  await host.deploy(v1, "catch-up");
  await inApp(host, database("db/a.db", "old"));
  await host.deploy(v2, "catch-up");
  await inApp(host, `${database("db/a.db", "new")}; echo recent >db/a.db-wal`);
  equal(await persist(host, "db/a.db"), "");
  equal(await persist(host, "db/a.db"), "done");
  equal(await host.sh("cat data/db/a.db-wal"), "recent");

  const procfile = "web: tail -c 3 db/a.db\nworker: x\nrelease: test -L db/a.db";
  equal(await host.deploy(await host.pack("v3", { procfile, edit: database("db/a.db") })), "installed v3\n");
  equal(await host.runWeb(), "new");
  await host.deploy(v1, "rollback");
  equal(await host.runWeb(), "new");
  equal(await host.sh("tail -c 3 rescued/v1/db/a.db"), "old");
});

testHost(
  "a directory can be persisted after a database inside it, and nothing is overwritten",
  async (host) => {
    await deployAll(host, "v1");
    await inApp(host, `${database("storage/a.db", "new")}; echo 1 >storage/upload`);
    equal(await persist(host, "storage/a.db"), "");
    await host.sh("echo other >data/storage/upload");
    match(await persist(host, "storage"), /data\/storage\/upload already exists/);
    match(await persist(host, "missing"), /no such file/);
    await host.sh("rm data/storage/upload; mkdir current/app/storage-journal");
    equal(await persist(host, "storage"), "");
    await inApp(host, "test -d storage-journal");
    await deployAll(host, "v2");
    equal(await inApp(host, "cat storage/upload; tail -c 3 storage/a.db"), "1\nnew");
  },
);

testHost("a version's own link into DATA_DIR does not make a persisted file disappear", async (host) => {
  await deployAll(host, "v1");
  await inApp(host, database("storage/a.db", "new"));
  equal(await persist(host, "storage/a.db"), "");
  await host.deploy(await host.pack("v2", { edit: `ln -s ${host.root}/data/storage .` }));
  equal(await inApp(host, "tail -c 3 storage/a.db"), "new");
  ok(Deno.lstatSync(`${host.root}/data/storage/a.db`).isFile);
});

testHost("a rollout does not go back to the outdated copy of a persisted file", async (host) => {
  const [v1, v2] = [await host.pack("v1"), await host.pack("v2")];
  await host.deploy(v1);
  await inApp(host, "echo old >db.json");
  equal(await persist(host, "db.json"), "");
  await inApp(host, "echo new >saved && mv saved db.json");
  const output = await host.refusal(v2);
  match(output, /^ {2}serf app persist shop db\.json$/m);
  match(output, /outdated copy of db\.json, .* on this host\n$/);
  await host.deploy(v1);
  ok((await host.call(prepare, v2, "rollback")).isOk);

  await host.sh("mv data/db.json data/db.json.old");
  equal(await persist(host, "db.json"), "");
  await inApp(host, "echo other >db.json.lock");
  await host.deploy(v2);
  equal(await inApp(host, "cat db.json"), "new");
});

testHost("a rollout goes on if a persisted file's link was replaced with the same content", async (host) => {
  await host.deploy(await host.pack("v1"));
  await inApp(host, "echo same >conf.ini");
  equal(await persist(host, "conf.ini"), "");
  await inApp(host, "sed -i s/other/same/ conf.ini && test ! -L conf.ini");
  await host.deploy(await host.pack("v2"));
  equal(await inApp(host, "test -L conf.ini && cat conf.ini"), "same");
});

testHost("a rollout fails if `release` replaces a persisted file's link with other content", async (host) => {
  const withRelease = (name: string, command: string) =>
    host.pack(name, { procfile: `web: x\nworker: x\nrelease: ${command}` });
  await host.deploy(await host.pack("v1"));
  await inApp(host, "echo old >db.json");
  equal(await persist(host, "db.json"), "");
  const v2 = await withRelease("v2", "sed -i s/old/new/ db.json");
  for (const _ of ["first attempt", "repeat"]) {
    match(await host.refusal(v2), /release replaced the link db\.json, .* DATA_DIR .*\n$/);
  }
  equal(await inApp(host, "cat db.json"), "old");

  await host.deploy(await withRelease("v3", "sed -i s/other/new/ db.json"));
  await host.deploy(await withRelease("v4", `sed -i s/old/new/ ${host.root}/data/db.json`));
  equal(await inApp(host, "test -L db.json && cat db.json"), "new");
});
