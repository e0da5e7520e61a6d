import { deliveryOf } from "../../../../lib/platform/process/input_delivery.ts";
import { deepEqual, equal, match, ok, rejects } from "../../../support/assert.ts";
import { needing, PROC } from "../../../support/capabilities.ts";
import process from "node:process";
import { attempt } from "../../../../lib/base/attempt.ts";
import { runScript } from "../../../../lib/platform/process/deno_process.ts";
import { eventually, PATIENCE_MS } from "../../../lab/agents.ts";
import { decodeText, encodeText } from "../../../../lib/wire/text.ts";

const ON_UNIX = Deno.build.os !== "windows";

function hasFile(path: string): boolean {
  try {
    return Deno.statSync(path).isFile;
  } catch {
    return false;
  }
}

/** Runs a script until it ends. */
async function run(
  script: string,
  input: Uint8Array | string = "",
  env: Record<string, string> = {},
  abort?: AbortSignal,
) {
  const chunks: number[] = [];
  const { failure, inputFailure } = await runScript(script, {
    env,
    input: typeof input === "string" ? encodeText(input) : input,
    onOutput: (chunk) => {
      chunks.push(...chunk);
    },
    ...(abort !== undefined && { abort }),
  });
  const bytes = new Uint8Array(chunks);
  return { failure, inputFailure, output: decodeText(bytes, 0, bytes.length) };
}

function testShell(name: string, fn: () => Promise<void>): void {
  Deno.test({ name, ignore: !ON_UNIX, fn });
}

testShell(
  "runScript() passes the input, and the output of both channels in order",
  async () => {
    const script = "cat; echo one; echo two >&2; echo three; cat /dev/stdin > /dev/stdout; printf four >&2";
    deepEqual(await run(script, "in\n"), {
      output: "in\none\ntwo\nthree\nfour",
      failure: undefined,
      inputFailure: undefined,
    });
  },
);

testShell("runScript() separates standard error, if it is asked for", async () => {
  const texts = { out: "", err: "" };
  const add = (field: "out" | "err") => (chunk: Uint8Array) => {
    texts[field] += decodeText(chunk, 0, chunk.length);
  };
  const input = new Uint8Array();
  await runScript("echo a; echo b >&2; echo c", {
    env: {},
    input,
    onOutput: add("out"),
    onErrorOutput: add("err"),
  });
  deepEqual(texts, { out: "a\nc\n", err: "b\n" });
});

testShell("runScript() runs the script in its own shell without arguments", async () => {
  equal((await run('echo "$0 $#"')).output, "/bin/sh 0\n");
  match((await run("exec /nonexistent/x")).failure!, /^exit status 12[67]$/);
  match((await run("echo 'open")).failure!, /^exit status/);
});

testShell("runScript() extends the agent's environment, with values of any bytes", async () => {
  Deno.env.set("SERF_TEST_OURS", "kept");
  Deno.env.set("SERF_TEST_BOTH", "old");
  const script = 'printf %s "$SERF_TEST_OURS|$SERF_TEST_BOTH|$SERF_TEST_RAW|$PATH"';
  const { output } = await run(script, "", {
    SERF_TEST_BOTH: "new",
    SERF_TEST_RAW: "a'\"$x\\\udcff\u00e9\n\n",
  });
  equal(output, `kept|new|a'"$x\\\udcff\u00e9\n\n|${Deno.env.get("PATH")}`);
  Deno.env.delete("SERF_TEST_OURS");
  Deno.env.delete("SERF_TEST_BOTH");
});

testShell("runScript() returns Go's text for a failed script", async () => {
  equal((await run("exit 3")).failure, "exit status 3");
  equal((await run("kill -9 $$")).failure, "signal: killed");
  equal((await run("kill -TERM $$")).failure, "signal: terminated");
  equal((await run("exit 0")).failure, undefined);
});

testShell("runScript() throws Go's text when a script cannot be started", async () => {
  await rejects(run("true", "", { A: "\0" }), { message: "exec: environment variable contains NUL" });
  await rejects(run("#".repeat(3_000_000)), { message: "fork/exec /bin/sh: argument list too long" });
});

testShell("runScript() does not wait for input that the script does not read", async () => {
  const { failure, inputFailure } = await run("exec <&-; exit 0", new Uint8Array(1_000_000));
  deepEqual([failure, inputFailure], [undefined, undefined]);
  for (let i = 0; i < 10; i++) equal((await run("exec <&-", "a few")).inputFailure, undefined);
  equal((await run("sleep 0.2; echo done", new Uint8Array(1_000_000))).output, "done\n");
});

Deno.test({
  name: "runScript() returns when the shell exits, and leaves background processes running",
  ignore: !ON_UNIX,
  // The background process ends, and its pipe closes, shortly after it writes the file that the test waits for.
  sanitizeOps: false,
  sanitizeResources: false,
  fn: async () => {
    const directory = await Deno.makeTempDir();
    // The process waits for at most a minute. If its pipe were closed, its next write would end the process.
    const wait = "for i in $(seq 3000); do [ -e go ] && break; sleep 0.02; done";
    const child = `${wait}; echo unheard && echo alive > end`;
    const { output, failure } = await run(`cd ${directory}; (${child}) & echo started`);
    deepEqual([output, failure], ["started\n", undefined]);
    Deno.writeTextFileSync(`${directory}/go`, "");
    await eventually("the child continues", PATIENCE_MS, () => hasFile(`${directory}/end`));
    await Deno.remove(directory, { recursive: true });
  },
});

testShell(
  "runScript() returns all output of a shell whose background process keeps the pipe open",
  async () => {
    const { output, failure } = await run("sleep 300 & echo $!; head -c 300000 /dev/zero; exit 3");
    const [sleeper, rest] = output.split("\n");
    Deno.kill(Number(sleeper), "SIGKILL");
    deepEqual([rest, failure], ["\0".repeat(300_000), "exit status 3"]);
  },
);

testShell(
  "runScript() never waits for background processes, and closes the output of one when 65 are running",
  async () => {
    let closed = 0;
    const start = async () => {
      const chunks: string[] = [];
      const { outputEnd } = await runScript("sleep 300 & echo $!", {
        env: {},
        input: new Uint8Array(),
        onOutput: (chunk) => chunks.push(new TextDecoder().decode(chunk)),
      });
      return { sleeper: Number(chunks.join("")), end: outputEnd!.then(() => void closed++) };
    };
    const runs = await Promise.all(Array.from({ length: 65 }, start));
    await Promise.race(runs.map(({ end }) => end));
    equal(closed, 1);
    for (const { sleeper } of runs) Deno.kill(sleeper, "SIGKILL"); // Throws if the process has ended.
    await Promise.all(runs.map(({ end }) => end));
  },
);

testShell(
  "runScript() says so if a script fails because of Windows line endings, and suggests a command that fixes them",
  async () => {
    const path = await Deno.makeTempFile();
    await Deno.writeTextFile(path, "#!/bin/sh\r\necho x\r\n", { mode: 0o700 });
    await Deno.chmod(path, 0o700);
    const { failure } = await run(`${path} argument`);
    // dash exits with 127, but bash before 5.2, which is /bin/sh on macOS, exits with 126.
    const { code } = await new Deno.Command("/bin/sh", { args: ["-c", path] }).output();
    const [problem, command] = failure.split(". Run: ");
    equal(problem, `exit status ${code}: ${path} has Windows line endings`);
    await run(command);
    equal(await Deno.readTextFile(path), "#!/bin/sh\necho x\n");
    equal((await run("/none")).failure, "exit status 127");
    await Deno.remove(path);
  },
);

testShell("runScript() passes the output of background processes until they close it", async () => {
  const chunks: string[] = [];
  const directory = await Deno.makeTempDir();
  const { outputEnd } = await runScript(`(until [ -e ${directory}/go ]; do sleep 0.02; done; echo late) &`, {
    env: {},
    input: new Uint8Array(),
    onOutput: (chunk) => chunks.push(new TextDecoder().decode(chunk)),
  });
  deepEqual(chunks, []);
  await Deno.writeTextFile(`${directory}/go`, "");
  await outputEnd;
  deepEqual(chunks, ["late\n"]);
  await Deno.remove(directory, { recursive: true });
});

testShell("runScript() runs the script in its own process group", async () => {
  equal((await run("kill -s 0 -- -$$")).failure, undefined);
});

Deno.test(needing([PROC], "runScript() runs the script in its own session"), async () => {
  const { output } = await run("cut -d' ' -f1,5,6 /proc/$$/stat; echo $$");
  const [stat, pid] = output.trim().split("\n");
  deepEqual(stat!.split(" "), [pid, pid, pid], "pid, process group, session");
});

testShell(
  "runScript() kills all processes of an aborted script, even those that ignore SIGTERM",
  async () => {
    const directory = await Deno.makeTempDir();
    const abort = new AbortController();
    const stubborn =
      `sh -c 'trap "touch term" TERM; echo $$ > pid; mv pid alive; while :; do sleep 0.05; done'`;
    const running = run(`cd ${directory}; ${stubborn} & sleep 60 & wait`, "", {}, abort.signal);
    await eventually("the processes run", PATIENCE_MS, () => hasFile(`${directory}/alive`));
    abort.abort();
    equal((await running).failure, "signal: terminated");
    ok(hasFile(`${directory}/term`));
    const pid = Number(Deno.readTextFileSync(`${directory}/alive`));
    // In a container, the init process may never reap it.
    const isZombie = () => attempt(() => Deno.readTextFileSync(`/proc/${pid}/stat`))?.includes(" Z ");
    await eventually("it has ended", PATIENCE_MS, () => !attempt(() => process.kill(pid, 0)) || isZombie());
    await Deno.remove(directory, { recursive: true });
  },
);

testShell("runScript() gives an aborted script time to exit by itself", async () => {
  const abort = new AbortController();
  const script = "trap 'sleep 0.2; echo bye; exit 0' TERM; echo up; while :; do sleep 0.01; done";
  let output = "";
  const onOutput = (chunk: Uint8Array) => {
    output += new TextDecoder().decode(chunk);
    abort.abort();
  };
  const { failure } = await runScript(script, {
    env: {},
    input: new Uint8Array(),
    onOutput,
    abort: abort.signal,
  });
  match(output, /^up\n[^]*bye\n$/);
  equal(failure, undefined);
});

testShell("runScript() passes exactly its input, whatever the size and the bytes", async () => {
  for (const length of [1, 4_095, 4_096, 65_535, 65_536, 300_000]) {
    const input = Uint8Array.from({ length }, (_, index) => (index + 10) % 256);
    const { output } = await run("cksum", input);
    const child = new Deno.Command("cksum", { stdin: "piped", stdout: "piped" }).spawn();
    await ReadableStream.from([input]).pipeTo(child.stdin);
    equal(output, new TextDecoder().decode((await child.output()).stdout));
  }
});

testShell("a script does not start if its input ends before the first byte", async () => {
  const { prelude } = deliveryOf(encodeText("v1\n"));
  const { stdout } = await new Deno.Command("/bin/sh", { args: ["-c", `${prelude}echo started`] }).output();
  equal(stdout.length, 0);
});

/**
 * Delivers an input that the smallest pipe cannot hold to a script that counts it, and then lists a temporary directory.
 * @param directoriesIn given that directory, returns those in which the input may be stored.
 * @param isKilled true if the agent dies just before it releases the script.
 * @returns the words that the script printed, and the files that are left.
 */
async function deliverLong(directoriesIn: (directory: string) => string[], isKilled = false) {
  const directory = await Deno.makeTempDir({ prefix: "it's " });
  const delivery = deliveryOf(new Uint8Array(4_096), () => directoriesIn(directory));
  const args = ["-c", `${delivery.prelude}wc -c; ls`];
  const child = new Deno.Command("/bin/sh", { args, cwd: directory, stdin: "piped", stdout: "piped" })
    .spawn();
  const piped = await delivery.prepare();
  await ReadableStream.from(isKilled ? [] : [piped]).pipeTo(child.stdin);
  const printed = new TextDecoder().decode((await child.output()).stdout).match(/\S+/g) ?? [];
  const left = [...Deno.readDirSync(directory)];
  await Deno.remove(directory, { recursive: true });
  return { fitsPipe: piped.length <= 4_096, printed: [...printed], left };
}

testShell("a long input comes from a file that is deleted before the script starts", async () => {
  const whole = { fitsPipe: true, printed: ["4096"], left: [] };
  deepEqual(await deliverLong((directory) => [directory]), whole);
  deepEqual(await deliverLong((directory) => [`${directory}/missing`, directory]), whole);
});

testShell(
  "if the agent dies while it stores a long input, the file is deleted and the script does not start",
  async () => {
    deepEqual(await deliverLong((directory) => [directory], true), { fitsPipe: true, printed: [], left: [] });
  },
);

testShell("a long input comes through the pipe if no directory is writable", async () => {
  const whole = { fitsPipe: false, printed: ["4096"], left: [] };
  deepEqual(await deliverLong((directory) => [`${directory}/missing`]), whole);
});

Deno.test({
  ...needing([PROC], "runScript() keeps an unlisted script out of its shell's arguments and environment"),
  fn: async () => {
    let output = "";
    const onOutput = (chunk: Uint8Array) => output += decodeText(chunk, 0, chunk.length);
    const script = "cat /proc/$$/cmdline; env; exit 3 # myapp";
    const { failure } = await runScript(script, {
      env: {},
      input: new Uint8Array(),
      onOutput,
      isUnlisted: true,
    });
    deepEqual([failure, output.startsWith("/bin/sh"), output.includes("myapp")], [
      "exit status 3",
      true,
      false,
    ]);
  },
});
