import { runScript } from "../../../../lib/platform/process/deno_process.ts";
import { findScript, killScript } from "../../../../lib/platform/process/running_script.ts";
import { deepEqual, equal, notEqual, ok } from "../../../support/assert.ts";

/** Starts a script. @returns its process ID, and its first output. */
async function start(script: string, more = {}) {
  const [started, printed] = [Promise.withResolvers<number>(), Promise.withResolvers<string>()];
  const onOutput = (chunk) => printed.resolve(new TextDecoder().decode(chunk));
  const ended = runScript(script, {
    env: {},
    input: new Uint8Array(),
    onOutput,
    onStart: started.resolve,
    ...more,
  });
  return { pid: await started.promise, printed: printed.promise, ended };
}

Deno.test("findScript() finds a script until it is killed, even after an exec", async () => {
  const gate = Promise.withResolvers();
  const { pid, printed, ended } = await start("echo; exec sleep 600", { beforeRelease: () => gate.promise });
  const found = findScript(pid);
  equal(found.hasStartedAgent, false);
  notEqual(found.identity, "");
  gate.resolve();
  await printed;
  deepEqual(findScript(pid), found);
  await killScript(pid);
  equal((await ended).failure, "signal: terminated");
  equal(findScript(pid), undefined);
});

Deno.test("findScript() finds neither a finished script nor its daemon, nor this process", async () => {
  const { pid, printed, ended } = await start("sleep 600 >/dev/null 2>&1 & echo $!");
  const daemon = parseInt(await printed);
  await ended;
  const found = [pid, daemon, Deno.pid, 0, -1].map(findScript);
  Deno.kill(daemon, "SIGKILL");
  ok(found.every((each) => each === undefined));
});

Deno.test("A script without input doesn't run before it is released", async () => {
  const gate = Promise.withResolvers();
  const directory = await Deno.makeTempDir();
  const { ended } = await start(`cat ${directory}/written`, { beforeRelease: () => gate.promise });
  await (await start(`touch ${directory}/written`)).ended;
  gate.resolve();
  equal((await ended).failure, undefined);
  await Deno.remove(directory, { recursive: true });
});
