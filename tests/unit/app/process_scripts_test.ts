/** The scripts that start a worker and clean up after it, with their paths moved to a temporary directory. */
import { processScripts } from "../../../lib/app/process_scripts.ts";
import { outputOf, quote } from "../../../lib/app/shell.ts";
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import { equal, match, rejects } from "../../support/assert.ts";
import { needing, PROC, program } from "../../support/capabilities.ts";

class Host {
  constructor(readonly root: string) {}

  sh(command: string) {
    return outputOf(`cd ${this.root}; ${command}`, createPlatform());
  }

  /** Installs a Procfile line. When the line exits, it appears to have run for a minute. */
  install(line: string) {
    return Deno.writeTextFile(
      `${this.root}/shop/current/run/worker`,
      `touch -d '1 minute ago' */started\nexec /bin/bash --norc -c ${quote(line)}\n`,
    );
  }

  /** Runs a script as a unit with these runtime directories would. */
  run(script: string, directories = ["shop-worker"], variables = "") {
    const paths = directories.map((name) => `${this.root}/${name}`).join(":");
    return this.sh(`RUNTIME_DIRECTORY=${paths} INVOCATION_ID=$$ ${variables} sh ${script} worker | cat`);
  }

  async hasGrace() {
    return await this.sh("readlink shop/recycled-worker || true") !== "";
  }
}

function testScripts(name: string, test: (host: Host) => Promise<void>) {
  Deno.test(needing([PROC, program("bash"), program("setsid")], name), async () => {
    const host = new Host(await Deno.makeTempDir());
    try {
      for (const [file, text] of Object.entries(processScripts("shop"))) {
        const moved = text.replace(/\/(?:run|var\/lib)\/serf-apps|\/proc\/self(?=\/cgroup)/g, host.root);
        await Deno.writeTextFile(`${host.root}/${file}`, moved);
      }
      await host.sh("mkdir -p shop-worker other shop/current; cd shop/current; mkdir app run; touch label");
      await host.install("true");
      await test(host);
    } finally {
      await Deno.remove(host.root, { recursive: true });
    }
  });
}

async function expectGrace(host: Host, hasGrace: boolean, lines: string[]) {
  for (const line of lines) {
    await host.sh("rm -f shop/recycled-worker");
    await host.install(line);
    match(await host.run("start"), /exited with code 0$/, line);
    equal(await host.hasGrace(), hasGrace, line);
  }
}

testScripts("a Procfile line with a pipe or wait gets no grace period", (host) =>
  expectGrace(host, false, [
    "false 2>&1 | tee log",
    "false|cat",
    "false |& cat",
    "sh -c 'false | cat'",
    "false & false & wait",
    "(false&wait)",
    'sh -c "false & wait"',
    "for n in 1 2; do false & done; wait # for both",
    "false & if true; then wait; fi",
  ]));

testScripts(
  "a line that only resembles a pipe or wait keeps its grace period",
  (host) =>
    expectGrace(host, true, [
      "true 2>&1",
      "cd . || exit 1; true",
      "cd . && true --wait --mode wait ./wait-for-it.sh",
      "true; wait=5 true || wait-for-it || wait_for_db || waitress-serve",
      "true > >(tee log) 2>&1",
    ]),
);

testScripts("a copy of a unit leaves the original's files and grace period alone", async (host) => {
  await host.run("start", ["other"]);
  equal(await host.sh("ls shop-worker"), "");
  equal(await host.hasGrace(), false);
  await host.run("start");
  await host.run("stopped", ["other"]);
  equal(await host.sh("ls */started"), "shop-worker/started");
  equal(await host.hasGrace(), true);
});

testScripts("a unit with several runtime directories uses the one that the checks read", async (host) => {
  await host.run("start", ["other", "shop-worker"]);
  equal(await host.sh("ls */started"), "shop-worker/started");
  await host.run("stopped", ["other", "shop-worker"]);
  await rejects(host.sh("ls */started"));
  equal(await host.hasGrace(), false);
});

testScripts("without RUNTIME_DIRECTORY, only the original unit uses the usual directory", async (host) => {
  await host.sh("echo 0::/system.slice/shop-worker.service >cgroup");
  await host.run("start", []);
  const pid = await host.sh("cat shop-worker/started");
  await host.sh("echo 0::/system.slice/shop-worker2.service >cgroup");
  for (const script of ["start", "stopped"]) await host.run(script, []);
  equal(await host.sh("cat shop-worker/started"), pid);
});

testScripts("the variables of a socket unit identify no process but the program", async (host) => {
  await host.install('echo "$$ $LISTEN_PID $LISTEN_FDS ${LISTEN_PIDFDID-unset}"');
  const output = await host.run("start", undefined, "LISTEN_FDS=1 LISTEN_PID=1 LISTEN_PIDFDID=4711");
  match(output, /^(\d+) \1 1 unset$/m);
});
