/** A handler can outlive its agent. The next agent must leave its files alone until it has exited. */
import { deepEqual } from "../../support/assert.ts";
import { FILE_HANDLER, planWith, startWithFiles } from "./file_fleet.ts";

const PID = 4_321;

/** Starts a rollout whose command hangs, and replaces the agent while it does. */
async function outlive(command: string, meanwhile = (_script) => {}) {
  const eventHandlers = [{ ...FILE_HANDLER, prepare: "build", retained: false }];
  const [fleet, leader, host] = await startWithFiles(1, ([host]) => host.configure({ eventHandlers }));
  const script = { path: "", identity: "first" };
  const runScript = host.runScript.bind(host);
  host.findScript = (pid) => pid === PID && script.identity ? { identity: script.identity } : undefined;
  host.runScript = (text, options) => {
    if (text !== command) return runScript(text, options);
    script.path = options.env.SERF_FILES;
    options.beforeRelease(PID);
    return new Promise(() => {});
  };
  (await planWith(fleet, leader, "v1", "A")).start();
  await fleet.reach(() => script.path !== "");
  await fleet.pass(100);
  const restart = async () => {
    meanwhile(script);
    await host.restart("agent", 1_000, leader);
    await fleet.pass(10_000);
  };
  await restart();
  const files = () => [...host.largeFiles.disk.filesIn(script.path).keys()];
  return { fleet, script, restart, files };
}

for (const command of ["deploy", "build"]) {
  Deno.test(`files: the '${command}' command keeps its files until it exits, even across agent restarts`, async () => {
    const { fleet, script, restart, files } = await outlive(command);
    deepEqual(files(), ["app"]);
    await restart();
    deepEqual(files(), ["app"]);
    script.identity = undefined;
    await fleet.pass(2_000);
    deepEqual(files(), []);
  });
}

Deno.test("files: a handler's files are deleted even if another process has got its PID", async () => {
  const { files } = await outlive("deploy", (script) => script.identity = "second");
  deepEqual(files(), []);
});
