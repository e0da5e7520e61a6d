/** The agent in the image of `packaging/Dockerfile`. */
import { match, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { existing, OURS } from "../lab/binaries.ts";
import { readDocument } from "../support/documents.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { BASE, buildOurs, Container } from "./container.ts";

const CONFIG = {
  node_name: "container",
  event_handlers: [
    "user:orphan=sleep 600 & echo $! >/tmp/orphan",
    "user:slow=touch /etc/serf/started; sleep 3; touch /etc/serf/done",
  ],
};

Deno.test({
  name: "the container image reads its configuration, reaps orphans and shuts down cleanly",
  ignore: OURS === undefined || BASE === undefined,
  fn: async (test) => {
    const folder = await Deno.makeTempDir({ prefix: "serf-image-" });
    const configuration = `${folder}/etc`;
    try {
      const image = await buildOurs(folder, "serf");
      await Deno.mkdir(configuration);
      await Deno.writeTextFile(`${configuration}/serf.json`, JSON.stringify(CONFIG));
      await test.step("it reads the mounted configuration, and reaps the orphaned processes of handlers", async () => {
        await using container = await Container.start(image, configuration);
        match(await container.run("serf members"), /^container +10\.0\.0\.1:7946 +alive/);
        await container.run("serf event -coalesce=false orphan");
        const orphan = "/proc/$(cat /tmp/orphan)";
        await eventually(
          "the orphan runs",
          PATIENCE_MS,
          () => container.succeeds(`test -s /tmp/orphan && test -d ${orphan}`),
        );
        await container.run("kill $(cat /tmp/orphan)");
        // A zombie would stay in /proc.
        await eventually("it is gone", PATIENCE_MS, () => container.succeeds(`test ! -e ${orphan}`));
      });
      await test.step("when stopped, it leaves the cluster and lets running handlers finish", async () => {
        await using container = await Container.start(image, configuration);
        await container.run("serf event -coalesce=false slow");
        await eventually(
          "the handler runs",
          PATIENCE_MS,
          () => container.succeeds("test -e /etc/serf/started"),
        );
        const output = await container.stop();
        match(output, /requesting graceful leave/);
        ok(existing(`${configuration}/done`), `the handler was ended:\n${output}`);
      });
      await test.step("it starts with the example configuration", async () => {
        await Deno.copyFile(`${ROOT}/packaging/serf.json.example`, `${configuration}/serf.json`);
        await using container = await Container.start(image, configuration);
        match(await container.run("serf members"), /role=web/);
      });
      await test.step("the manual's `serf init` command sets up the volume for the next container", async () => {
        const [, init] = /^docker run --rm .* (serf init .*)$/m.exec(
          await readDocument("docs/containers.md"),
        )!;
        // Unlike `docker run`, this runs `init` beside an agent. Without any option, it would not count as this directory's.
        await Deno.writeTextFile(`${configuration}/serf.json`, '{"log_level":"info"}');
        {
          await using first = await Container.start(image, configuration);
          await first.run(init!);
        }
        await using container = await Container.start(image, configuration);
        match(await container.run("serf keys -list"), /\[1\/1\]/);
      });
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  },
});
