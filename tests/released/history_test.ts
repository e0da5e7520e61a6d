/** The program opens the history file that the released version has written, and the other way round. */
import { commandAt, eventually, PATIENCE_MS, type RunningAgent, withAgents } from "../lab/agents.ts";
import { deepEqual, ok } from "../support/assert.ts";
import { lostFields } from "./fields.ts";
import { testReleased } from "./released.ts";

interface Incident {
  readonly kind: string;
  readonly about: string;
  readonly reason?: string;
}

testReleased(
  "the history survives an upgrade and a downgrade",
  ({ ours, theirs }) =>
    withAgents(async (start) => {
      const directory = await Deno.makeTempDir();
      const begin = (binary: string) =>
        start({
          binary,
          name: "a",
          host: "127.0.50.31",
          args: ["-profile=local", `-history=${directory}/history`],
        });
      const incidentsOf = async (program: string, agent: RunningAgent): Promise<Incident[]> =>
        JSON.parse(await commandAt(program, agent, "history", "-format=json")).incidents;
      const failures: Incident[] = [];
      for (const [index, binary] of [theirs, ours, theirs].entries()) {
        const agent = await begin(binary);
        for (const program of [ours, theirs]) {
          deepEqual(lostFields(failures, await incidentsOf(program, agent), true), [], agent.output);
        }
        ok(!/\[(?:WARN|ERR)\].*history/i.test(agent.output), agent.output);
        if (index === 2) break;
        const name = `crashes${index}`;
        const host = `127.0.50.${32 + index}`;
        await (await start({ binary: theirs, name, host, args: ["-profile=local", "-join=127.0.50.31"] }))
          .kill();
        const failure = await eventually(`${name} has failed`, PATIENCE_MS, async () => {
          return (await incidentsOf(theirs, agent)).find(({ kind, about }) =>
            kind === "failed" && about === name
          );
        }, 500);
        ok(failure.reason);
        failures.push(failure);
        await agent.signal("SIGTERM");
      }
      await Deno.remove(directory, { recursive: true });
    }),
);
