/** A real handler that continues after its agent was killed. */
import { eventually, PATIENCE_MS, runCommand } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { equal } from "../support/assert.ts";
import { withWebFarm } from "../support/web_farm.ts";

testOurs(
  "e2e: a handler keeps its files after its agent was killed, until it exits",
  (ours) =>
    withWebFarm("127.0.189", async (farm) => {
      const { directory } = farm;
      const command = `cd ${directory}; echo "$SERF_FILES" > path; ` +
        `while test -e wait; do /bin/sleep 0.1; done; /bin/cat "$SERF_FILES/app" > part; /bin/mv part result`;
      const start = () =>
        farm.agent(1, {
          snapshot_path: `${directory}/snapshot`,
          event_handlers: [{ command, events: ["user:deploy"], files: true }],
        });
      const read = (path: string) => Deno.readTextFile(path).catch(() => "");
      const exists = (path: string) => Deno.stat(path).then(() => true, () => false);
      await Deno.writeTextFile(`${directory}/wait`, "");
      await Deno.writeTextFile(`${directory}/app`, "content");

      const first = await start();
      const rollout = runCommand(ours, [
        "rollout",
        `-rpc-addr=${first.rpc}`,
        `-file=${directory}/app`,
        "deploy",
        "v1",
      ]);
      const path = (await eventually("the handler runs", PATIENCE_MS, async () =>
        await read(`${directory}/path`) || false)).trim();
      await eventually("the agent has noted it", PATIENCE_MS, async () =>
        (await read(`${directory}/snapshot.extra`)).includes("files in use"));
      await first.signal("SIGKILL");
      await rollout;

      // The new agent deletes the copy that nobody uses, so it has then looked at the other one too.
      const unused = `${directory}/snapshot.files/copy-0123abcd`;
      await Deno.mkdir(unused);
      await start();
      await eventually("the unused copy is gone", PATIENCE_MS, async () =>
        !await exists(unused));
      await Deno.remove(`${directory}/wait`);
      await eventually("the handler has read its file", PATIENCE_MS, () =>
        exists(`${directory}/result`));
      equal(await read(`${directory}/result`), "content");
      await eventually("its copy is gone", PATIENCE_MS, async () =>
        !await exists(path));
    }),
);

/** `v1` first runs `before`, and then waits for as long as the file `wait` exists. Every version ends up in `current`. */
function withSlowHandler(ours, network: string, before: string, play) {
  return withWebFarm(network, async (farm) => {
    const { directory } = farm;
    const command = `cd ${directory}; v=$(cat); if test $v = v1; then ${before}; touch began; ` +
      `while test -e wait; do /bin/sleep 0.1; done; fi; echo $v >> current`;
    const config = {
      snapshot_path: `${directory}/snapshot`,
      event_handlers: [{ command, events: ["user:deploy"] }],
    };
    await Deno.writeTextFile(`${directory}/wait`, "");
    const read = (name: string) => Deno.readTextFile(`${directory}/${name}`).catch(() => undefined);
    const first = await farm.agent(1, config);
    const serf = (name: string, ...args: string[]) =>
      runCommand(ours, [name, `-rpc-addr=${first.rpc}`, ...args]);
    const rollout = serf("rollout", "deploy", "v1");
    await eventually("the handler runs", PATIENCE_MS, async () => await read("began") !== undefined);
    const untilWaiting = () =>
      eventually(
        "the rollout waits",
        PATIENCE_MS,
        async () =>
          (await serf("deployed", "-format=json", "deploy")).stdout.includes("an earlier run has not ended"),
      );
    await play({ directory, first, rollout, serf, read, untilWaiting, start: () => farm.agent(1, config) });
  });
}

testOurs(
  "e2e: a rollout waits for a handler whose first command killed the agent",
  (ours) =>
    withSlowHandler(ours, "127.0.190", "kill -9 $PPID", async (site) => {
      await site.rollout;
      await site.start();
      const second = site.serf("rollout", "deploy", "v2");
      await site.untilWaiting();
      await Deno.remove(`${site.directory}/wait`);
      equal((await second).code, 0);
      equal(await site.read("current"), "v1\nv2\n");
    }),
);

testOurs(
  "e2e: -stop -kill ends a handler that has outlived its agent",
  (ours) =>
    withSlowHandler(ours, "127.0.188", "true", async (site) => {
      await site.first.signal("SIGTERM");
      await site.rollout;
      await site.start();
      const second = site.serf("rollout", "deploy", "v2");
      await site.untilWaiting();
      equal((await site.serf("rollout", "-stop", "-kill", "deploy")).code, 0);
      equal((await second).code, 0);
      equal(await site.read("current"), "v2\n");
    }),
);
