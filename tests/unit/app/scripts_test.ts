/** The generated scripts, with their paths moved to a temporary directory. */
import { parseApp } from "../../../lib/app/app.ts";
import { REACH_FUNCTION } from "../../../lib/app/listeners.ts";
import { scriptsOf } from "../../../lib/app/scripts.ts";
import { outputOf } from "../../../lib/app/shell.ts";
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import { equal, match } from "../../support/assert.ts";

const AGENT = { unit: "serf", program: "serf" };

Deno.test({
  name: "a worker's health check says why it fails, and does not follow symlinks",
  ignore: Deno.build.os !== "linux",
}, async () => {
  const root = await Deno.makeTempDir();
  const script = scriptsOf(parseApp("shop", ["worker"]), AGENT).get("check").replace(
    /\/(?:run|var\/lib)\/serf-apps/g,
    root,
  );
  const check = async () => {
    const { code, stdout } = await new Deno.Command("sh", { args: ["-c", script, "check", "worker"] })
      .output();
    return `${code} ${new TextDecoder().decode(stdout)}`.trim();
  };
  const started = `${root}/shop-worker/started`;
  try {
    for (const name of ["shop", "shop-worker"]) await Deno.mkdir(`${root}/${name}`);
    equal(await check(), "1 not deployed yet");
    await Deno.symlink("versions/1", `${root}/shop/current`);
    equal(await check(), "1 the process does not run");
    await Deno.writeTextFile(started, "");
    equal(await check(), "1 the process has run for less than 5 s");
    for (const time of [new Date("2100-01-01T00:00:00Z"), new Date(0)]) {
      await Deno.utime(started, time, time);
      equal(await check(), "0");
    }
    await Deno.rename(started, `${root}/old`);
    await Deno.symlink(`${root}/old`, started);
    equal(await check(), "1 the process does not run");
    await Deno.remove(started);
    await Deno.mkdir(started);
    await Deno.rename(`${root}/old`, `${started}/old`);
    equal(await check(), "1 the process does not run");
  } finally {
    await Deno.remove(root, { recursive: true });
  }
});

Deno.test({
  name: "if a step is killed or crashes, a final line says so",
  ignore: Deno.build.os !== "linux",
}, async () => {
  const script = scriptsOf(parseApp("shop", ["worker"]), AGENT).get("ended");
  const lineAfter = (result, status) =>
    outputOf(`SERVICE_RESULT=${result} EXIT_STATUS=${status}; set -- prepare\n${script}`, createPlatform());
  equal(await lineAfter("success", 0) + await lineAfter("exit-code", 1), "");
  equal(await lineAfter("oom-kill", "TERM"), "The step prepare was killed for lack of memory");
  match(await lineAfter("exit-code", 137), /^The step prepare was killed or has crashed \(exit-code 137\)/);
});

Deno.test({
  name: "`reach` distinguishes loopback listeners from public ones",
  ignore: Deno.build.os !== "linux",
}, async () => {
  const root = await Deno.makeTempDir();
  const row = (address, state = "0A") =>
    `   0: ${address} 00000000:0000 ${state} 00000000:00000000 00:00000000 00000000   999        0 4711 1\n`;
  const reach = async (v4, v6 = undefined) => {
    await Deno.writeTextFile(`${root}/tcp`, `head\n${v4}`);
    if (v6 !== undefined) await Deno.writeTextFile(`${root}/tcp6`, `head\n${v6}`);
    return await outputOf(
      `${REACH_FUNCTION.replaceAll("/proc/self/net", root)}; reach 8080`,
      createPlatform(),
    );
  };
  try {
    equal(await reach(row("00000000:0050") + row("0100000A:1F90", "01")), "");
    equal(await reach(row("0100007F:1F90") + row("00000000:1F91")), "loopback");
    equal(await reach(row("0100007F:1F90") + row("7F00000A:1F90")), "public");
    equal(await reach("", row(`${"0".repeat(32)}:1F90`)), "public");
    equal(
      await reach("", row(`${"0".repeat(24)}01000000:1F90`) + row(`${"0".repeat(16)}FFFF00000100007F:1F90`)),
      "loopback",
    );
  } finally {
    await Deno.remove(root, { recursive: true });
  }
});

Deno.test({
  name: "a process does not start if the files of its version are deleted",
  ignore: Deno.build.os !== "linux",
}, async () => {
  const root = await Deno.makeTempDir();
  const script = scriptsOf(parseApp("shop", ["worker"]), AGENT).get("start").replaceAll(
    "/var/lib/serf-apps",
    root,
  );
  try {
    await Deno.mkdir(`${root}/shop/versions`, { recursive: true });
    await Deno.symlink("versions/1", `${root}/shop/current`);
    const options = { args: ["10", "sh", "-c", script, "start", "worker"], env: { RUNTIME_DIRECTORY: root } };
    const { code, stdout } = await new Deno.Command("timeout", options).output();
    match(
      `${code} ${new TextDecoder().decode(stdout)}`,
      /^1 serf: the installed files of this version are missing/,
    );
  } finally {
    await Deno.remove(root, { recursive: true });
  }
});

Deno.test({
  name: "a port is taken only if another program would answer at 127.0.0.1",
  ignore: Deno.build.os !== "linux",
}, async () => {
  const root = await Deno.makeTempDir();
  const scripts = scriptsOf(parseApp("shop", ["web=8080"]), AGENT);
  const sh = (command) => outputOf(`cd ${root}; ${command}`, createPlatform());
  const socket = (uid, inode = 1, address = "00000000") =>
    `   0: ${address}:1F90 00000000:0000 0A 00000000:00000000 00:00000000 00000000   ${uid}        0 ${inode} 1\n`;
  const listen = (rows) => Deno.writeTextFile(`${root}/tcp`, `head\n${rows}`);
  const start = async (uid, rows = "", variables = "") => {
    await listen(rows);
    await sh(`rm -rf shop-web; mkdir shop-web; id() { echo ${uid}; }
      PORT=8080 RUNTIME_DIRECTORY=shop-web ${variables}; set -- web; . ./start`);
  };
  const isTaken = async (rows, flags = "") => {
    await listen(rows);
    const output = await sh(`sh address web 8080 ${flags}; echo $?`);
    match(output, /^(?:0|another program .*\n1)$/);
    return output !== "0";
  };
  try {
    for (const name of ["start", "address"]) {
      const text = scripts.get(name).replace(/\/(?:run|var\/lib)\/serf-apps|\/proc\/self\/net/g, root);
      await Deno.writeTextFile(`${root}/${name}`, text);
    }
    await sh("mkdir -p shop/current; cd shop/current; mkdir app run; touch label run/web");
    for (const address of ["00000000", "0100007F", "0".repeat(32), `${"0".repeat(16)}FFFF00000100007F`]) {
      equal(await isTaken(socket(0, 1, address)), true, address);
    }
    equal(await isTaken(socket(0, 1, "0500000A")), false, "another address");
    await start(999);
    equal(await isTaken(socket(999)), false, "its own socket");
    equal(await isTaken(socket(0)), true, "a later socket of another user");
    equal(await isTaken(socket(0), "-l -proxy"), false, "a declared proxy");
    await start(999, socket(999));
    equal(await isTaken(socket(999)), true, "an older socket");
    equal(await isTaken(socket(999) + socket(999, 2)), false, "a shared port");
    await start(0);
    equal(await isTaken(socket(33)), false, "root has switched users");
    await start(999, socket(0), "LISTEN_FDS=1");
    equal(await isTaken(socket(0)), false, "a socket unit");
  } finally {
    await Deno.remove(root, { recursive: true });
  }
});
