/** The steps of a deployment, with a real socket, disk and shell, but without systemd. */
import { eventually, PATIENCE_MS } from "../../lab/waiting.ts";
import { prepare, switchVersion } from "../../../lib/app/deploy_steps.ts";
import { readSentFiles } from "../../../lib/app/sent_files.ts";
import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";
import { RECORDED, testHost } from "./step_host.ts";

testHost(
  "`prepare` builds a version in its final directory and runs `release`, but the version runs only after the switch",
  async (host) => {
    await host.deploy(await host.pack("v1"));
    const v2 = await host.pack("v2", { procfile: RECORDED.replace("build: ", "build: pwd -P >built; ") });
    ok((await host.call(prepare, v2)).isOk);
    deepEqual(await host.takeLog(), ["build v1", "release v1", "build v2", "release v2"]);
    equal(await host.runWeb(), "v1");
    deepEqual(await host.call(switchVersion, v2), { isOk: true, output: "installed v2\n" });
    equal(await host.runWeb(), "v2");
    equal(await host.sh("cat current/app/built"), await host.sh("realpath current/app"));
  },
);

testHost(
  "`build` does not run again for the same files, and `release` does not for the running version",
  async (host) => {
    const [v1, v2] = [await host.pack("v1", { env: "A=1" }), await host.pack("v2", { env: "A=1" })];
    for (const version of [v1, v1, v2, v1]) await host.deploy(version);
    deepEqual(await host.takeLog(), ["build v1", "release v1", "build v2", "release v2", "release v1"]);
    await Deno.writeTextFile(`${v1.directory}/.env`, "A=2");
    const running = await host.sh("realpath current");
    await host.deploy(v1);
    deepEqual(await host.takeLog(), ["build v1", "release v1"]);
    ok(running !== await host.sh("realpath current"));
  },
);

testHost("`release` runs again when a version is rolled out after its rollback", async (host) => {
  const [v1, v2] = [await host.pack("v1"), await host.pack("v2")];
  for (const version of [v1, v2]) await host.deploy(version);
  await host.takeLog();
  await host.deploy(v1, "rollback");
  await host.deploy(v1);
  deepEqual(await host.takeLog(), []);
  await host.deploy(v2);
  deepEqual(await host.takeLog(), ["release v2"]);
});

testHost("a failed `release` suggests a rollback only for an earlier version", async (host) => {
  const procfile = "web: x\nrelease: test ! -e ../../../broken";
  const [v1, v2] = [await host.pack("v1", { procfile }), await host.pack("v2", { procfile })];
  for (const version of [v1, v2]) await host.deploy(version);
  await host.sh("touch broken");
  match(
    await host.refusal(v1),
    /^To go back .* `serf rollback shop v1`\. release failed with exit status 1$/m,
  );
  await host.deploy(v1, "rollback");
  match(await host.refusal(v2), /^release failed with exit status 1$/m);
});

testHost(
  "`release` runs only in a rollout, even if a catch-up already installed the version",
  async (host) => {
    for (const trigger of ["catch-up", "rollback", ""]) {
      await host.deploy(await host.pack(`by ${trigger}.`), trigger);
    }
    deepEqual(await host.takeLog(), ["build by catch-up.", "build by rollback.", "build by ."]);
    const v1 = await host.pack("v1");
    await host.deploy(v1, "catch-up");
    await host.deploy(v1);
    deepEqual(await host.takeLog(), ["build v1", "release v1"]);
  },
);

testHost(
  "a failed `build` leaves nothing behind, and a failed `release` is retried without rebuilding",
  async (host) => {
    await host.deploy(await host.pack("v1"));
    const broken = await host.pack("v2", { procfile: "web: x\nbuild: printf 'no compiler\\6'; exit 3" });
    equal(
      await host.refusal(broken),
      "Running build\nno compiler\nbuild failed with exit status 3: no compiler\n",
    );
    deepEqual(await host.unpacked(), ["v1"]);
    match((await host.call(switchVersion, broken)).output, /^Another deployment replaced this version/);
    await host.takeLog();

    const v3 = await host.pack("v3", {
      procfile: RECORDED.replace("release: ", "release: test -e ../../../db && "),
    });
    match(await host.refusal(v3), /release failed with exit status 1\n$/);
    equal(await host.runWeb(), "v1");
    await host.sh("touch db");
    await host.deploy(v3);
    deepEqual(await host.takeLog(), ["build v3", "release v3"]);
  },
);

testHost(
  "a host keeps three versions, which always include the last two that ran",
  async (host) => {
    const edit = "mkdir cache && touch cache/file && chmod 555 cache";
    for (const name of ["v1", "v2", "v3", "v4"]) await host.deploy(await host.pack(name, { edit }));
    deepEqual(await host.unpacked(), ["v2", "v3", "v4"]);
    for (const name of ["x1", "x2"]) {
      await host.refusal(
        await host.pack(name, { procfile: "web: x\nrelease: false" }),
      );
    }
    deepEqual(await host.unpacked(), ["v3", "v4", "x2"]);
  },
);

testHost("the running version is kept even if its record is lost", async (host) => {
  const v1 = await host.pack("v1");
  await host.deploy(v1);
  await host.sh("rm current/record.json");
  ok((await host.call(prepare, v1)).isOk);
  deepEqual(await host.unpacked(), ["v1", "v1"]);
  equal(await host.runWeb(), "v1");
});

testHost("a build is stopped and discarded when the connection closes", async (host) => {
  const version = await host.pack("v1", { procfile: "web: x\nbuild: touch ../../../begun; exec sleep 1000" });
  const call = host.call(prepare, version);
  await eventually("the build runs", PATIENCE_MS, async () => (await host.sh("ls")).includes("begun"));
  host.connection.close();
  equal((await call).isOk, false);
  equal(await host.sh("ls versions"), "");
});

testHost("the variables of .env reach each command as they are, except PORT", async (host) => {
  const env = `PORT=1\nA="it's $(touch ../../../run) \`id\` \\\\\n$HOME" # serf: literal\n`;
  const procfile = `build: printf %s "$A" >built\nweb: printf '%s|%s' "$PORT" "$A" | tail -n 2\nworker: x`;
  equal(
    await host.deploy(await host.pack("v1", { env, procfile })),
    "installed v1. PORT in .env is ignored\n",
  );
  const value = "it's $(touch ../../../run) `id` \\\\\n$HOME";
  equal(await host.sh("cat current/app/built"), value);
  ok((await host.runWeb()).endsWith(`8080|${value}`));
  equal(await host.sh("ls | grep -c '^run$' || true"), "0");
});

testHost(
  "a version that drops .env is refused in a rollout, but allowed in a rollback or catch-up",
  async (host) => {
    const [secret, bare] = [await host.pack("v1", { env: "A=1" }), await host.pack("v2")];
    for (const trigger of ["rollback", "catch-up"]) {
      await host.deploy(secret);
      match(
        await host.refusal(bare),
        /^This version has no \.env, but the running version has one\. Omit -drop=\.env/,
      );
      await host.deploy(bare, trigger);
    }
    await host.deploy(secret);
    await host.deploy(await host.pack("v3", { env: "" }));
  },
);

testHost(
  "a Procfile that lacks a worker causes a note, but one that lacks a process with a port fails before the build",
  async (host) => {
    equal(
      await host.deploy(await host.pack("v1", { procfile: "web: cat name", edit: "touch .env" })),
      "installed v1. The Procfile has no worker, so that service does nothing. The .env in the archive is ignored: send it with -file\n",
    );
    const version = await host.pack("v2", { procfile: RECORDED.replace("web", "www") });
    match(await host.refusal(version), /^The Procfile has no web, which this host serves on port 8080/);
    deepEqual(await host.takeLog(), []);
  },
);

testHost("an upload that was cut off at any point fails, and the running version stays", async (host) => {
  await host.deploy(await host.pack("v1"));
  const v2 = await host.pack("v2", { edit: "head -c 300000 /dev/urandom >data" });
  const whole = await Deno.readFile(`${v2.directory}/app.tar.gz`);
  await host.takeLog();
  // The last 8 bytes are gzip's checksum and length, so the last three cuts leave every file intact.
  for (const end of [1, 2, 10, 512, 4_096, 65_536, 262_144, -100, -8, -4, -1]) {
    await Deno.writeFile(`${v2.directory}/app.tar.gz`, whole.subarray(0, end));
    match(await host.refusal(v2), /^tar failed |^The archive is incomplete/m, `cut at ${end}`);
    equal(await host.runWeb(), "v1");
  }
  deepEqual([await host.unpacked(), await host.takeLog()], [["v1"], []]);
});

testHost("a tar archive that stops between two files is refused, compressed or not", async (host) => {
  await host.deploy(await host.pack("v1"));
  for (const filter of ["cat", "gzip"]) {
    const v2 = await host.pack("v2");
    await host.sh(`cd ${v2.directory}; echo 'web: true' >Procfile; echo x >b
      tar -c Procfile b | head -c 1024 | ${filter} >app.tar.gz; rm Procfile b`);
    match(await host.refusal(v2), /^The archive is incomplete: it has no end marker/m);
    deepEqual(await host.unpacked(), ["v1"]);
  }
});

testHost("an archive is refused if it is truncated or has no usable Procfile", async (host) => {
  for (
    const edit of [
      "mkdir shop; mv Procfile shop",
      "rm Procfile; mkfifo Procfile",
      "ln -sf /dev/zero Procfile",
    ]
  ) {
    match(await host.refusal(await host.pack("v1", { edit })), /^The archive has no Procfile at its top/);
  }
  const long = await host.pack("v1", { edit: "truncate -s 1M Procfile" });
  match(await host.refusal(long), /^Procfile is longer than 128 KiB/);
  const cut = await host.pack("v1", { edit: "head -c 900000 /dev/urandom >data" });
  await host.deploy(cut);
  await host.sh(`truncate -s -10 ${cut.directory}/app.tar.gz`);
  match(await host.refusal(cut), /^tar failed with exit status 2: /m);
  deepEqual(await host.unpacked(), ["v1"]);
});

testHost("a version is refused unless it consists of one tar archive and an optional .env", async (host) => {
  const faults = [
    ["touch .env", /has no archive\. Add -file=app\.tar\.gz, or -keep-files/],
    ["touch a.tgz b.tar.xz", /several archives: a\.tgz, b\.tar\.xz\. .* With -keep-files, give it the name/],
    ["touch app.zip", /app\.zip is not a tar archive\. Create one with: tar /],
    ["touch a.tar master.key", /Unexpected file master\.key: (?!.*rename).* secrets belong in \.env\./],
    ["touch a.tar prod.env", /Unexpected file prod\.env: .* To rename a file, use -file=\.env=PATH/],
    ["touch a.tar; truncate -s 129K .env", /\.env is longer than 128 KiB/],
  ];
  for (const [command, fault] of faults) {
    await host.sh(`rm -rf files; mkdir files; cd files; ${command}`);
    await rejects(readSentFiles(`${host.root}/files`), fault);
  }
});

testHost("if tar fails, the error gives the cause", async (host) => {
  const version = await host.pack("v1");
  const replace = (command) => host.sh(`${command} >${version.directory}/app.tar.gz`);
  await replace("{ printf 'PK\\003\\004'; yes | head -c 20000; }");
  match(await host.refusal(version), /status 2: tar: This does not look like a tar archive\n$/);
  // This is how zstd begins a file. The PATH of the step has all that it needs, except that program.
  await replace("{ printf '\\050\\265\\057\\375'; yes | head -c 20000; }");
  await host.sh("for name in tar mkdir rm chmod flock sh; do ln -s $(command -v $name) .; done");
  host.path = host.root;
  match(
    await host.refusal(version),
    /status 2: zstd is not installed on this host\. Install it, or compress with gzip\n$/,
  );
});

testHost(
  "an archive unpacks even if the files of a read-only directory come late in it, as on macOS",
  async (host) => {
    const version = await host.pack("v1", { edit: "mkdir a b && touch a/file && chmod 555 a" });
    await host.sh(
      `cd ${version.directory}/../source; tar -czf ../files/app.tar.gz --no-recursion a b a/file Procfile`,
    );
    // Root may write into any directory.
    const asUser = Deno.uid() === 0 ? "setpriv --reuid=65534" : "";
    await Deno.writeTextFile(
      `${host.root}/tar`,
      `#!/bin/sh\nchmod a+rwx . archive app; PATH=/usr/bin:/bin exec ${asUser} tar "$@"`,
      {
        mode: 0o755,
      },
    );
    await host.deploy(version);
    equal(await host.sh("stat -c %a current/app/a; ls current/app/a"), "555\nfile");
  },
);

testHost("Procfile commands run in bash, but echo behaves as it does in /bin/sh", async (host) => {
  const hidden = await host.pack("v1", { procfile: "web: x\nrelease: false &>/dev/null" });
  match(await host.refusal(hidden), /release failed with exit status 1\n$/);
  await host.deploy(
    await host.pack("v2", { procfile: "web: source vars; echo $A 'b\\tc'", edit: "echo A=a >vars" }),
  );
  equal(await host.runWeb(), await host.sh("echo a 'b\\tc'"));
});

testHost("a note lists the lines of .env that may not work as intended", async (host) => {
  const notesOn = async (env, edit) =>
    (await host.deploy(await host.pack("v1", { env, procfile: "web: x\nworker: x", edit }))).slice(
      "installed v1".length,
    ).replace(/^\. Dropped from \.env: [\w, ]+/, "").replace(/^Changed in \.env: [\w, ]+\n/m, "");
  equal(await notesOn("A='$B'\nB=pa$$word\nC=\"$HOME\" # $A\n#D=$A"), "\n");
  equal(await notesOn("A=1\nB=bin:$PATH"), ". .env, line 2: $PATH is not expanded, so write out its value\n");
  equal(
    await notesOn("A=1\nB=2\nA=3"),
    ". .env, lines 1, 3: a variable is set more than once, and its last value is used\n",
  );
  match(await notesOn("A=1\n".repeat(99)), /lines 1, 2, 3, 4, 5 and more: /);
  equal(await notesOn("\nDATA_DIR=/srv"), ". .env, line 2: overrides this host's DATA_DIR\n");
  equal(
    await notesOn("A=1", "touch .env"),
    ". The .env in the archive is ignored: only the one sent with -file is used\n",
  );
});

testHost("an old version is not deleted while a command holds a lock on it", async (host) => {
  await host.deploy(await host.pack("v1"));
  using directory = await Deno.open(`${host.root}/current`);
  await directory.lock();
  for (const name of ["v2", "v3", "v4"]) await host.deploy(await host.pack(name));
  deepEqual(await host.unpacked(), ["v1", "v2", "v3", "v4"]);
  await directory.unlock();
  await host.deploy(await host.pack("v5"));
  deepEqual(await host.unpacked(), ["v3", "v4", "v5"]);
});

testHost("a new Procfile process that this host does not run is mentioned once", async (host) => {
  const procfile = `${RECORDED}clock: true\n`;
  const v1 = await host.pack("v1", { procfile: `${RECORDED}elsewhere: true` });
  equal(await host.deploy(v1), "installed v1\n");
  const v2 = await host.pack("v2", { procfile });
  match(await host.deploy(v2), /^installed v2\. New in the Procfile, but not run here .*: clock\n$/);
  equal(await host.deploy(v2), "installed v2\n");
  equal(await host.deploy(v1, "rollback"), "installed v1\n");
  equal(await host.deploy(await host.pack("v3", { procfile })), "installed v3\n");
  match(await host.deploy(await host.pack("v4", { procfile: `${procfile}mail: true` })), /\): mail\n$/);
});

testHost("a deployment names the variables that it drops, but not their values", async (host) => {
  const v1 = await host.pack("v1", { env: "A=s3cret\nPORT=1\nB='s3cret\ncommand export X=\"1\"'\nC=3" });
  await host.deploy(v1);
  equal(
    await host.deploy(await host.pack("v2", { env: "C=4\nD=5" })),
    "installed v2. Dropped from .env: A, B\nChanged in .env: C, D\n",
  );
  match(await host.deploy(v1, "rollback"), /^installed v1\. Dropped from \.env: D\. PORT /);
  equal(await host.sh("head -n 2 current/env"), "A=s3cret\nPORT=1");

  await host.deploy(await host.pack("v3", { env: [..."ABCDEFG"].map((name) => `${name}=1\n`).join("") }));
  const v4 = await host.pack("v4", { env: "" });
  match(
    (await host.call(prepare, v4)).output,
    /^This version drops these variables from \.env: A, B, C, D, E, F, G$/m,
  );
  equal(await host.deploy(v4), "installed v4. Dropped from .env: A, B, C, D, E and 2 more\n");
});

testHost("a deployment names the variables that it changes or adds, but not their values", async (host) => {
  const deploy = async (label, env) => await host.deploy(await host.pack(label, { env }));
  equal(await deploy("v1", "A=1\nPASSWORD=new"), "installed v1\n");
  equal(await deploy("v2", "# reordered\nPASSWORD='new'\nA=1"), "installed v2\n");
  equal(await deploy("v3", "A=1\nPASSWORD=old"), "installed v3\nChanged in .env: PASSWORD\n");
  equal(
    await deploy("v4", "A=1\nB=\nC=\nD=\nE=\nF=\nPASSWORD=new"),
    "installed v4\nChanged in .env: PASSWORD, B, C, D, E and 1 more\n",
  );
});
