/** The program opens the history file that the released version has written, and the other way round. */
import { commandAt, eventually, PATIENCE_MS, type RunningAgent, withAgents } from "../lab/agents.ts";
import { deepEqual, equal, ok } from "../support/assert.ts";
import { lostFields } from "./fields.ts";
import { testReleased, UNMARKED_COMMIT } from "./released.ts";
import { RELEASED_COMMIT, RELEASES } from "../../scripts/check/released.ts";

interface Incident {
  readonly kind: string;
  readonly about: string;
  readonly reason?: string;
}

for (const commit of [UNMARKED_COMMIT, RELEASES["1.3.0"], RELEASED_COMMIT]) {
  testReleased(
    `the history survives an upgrade from ${commit} and a downgrade`,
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
          const { reason, ...failure } = await eventually(`${name} has failed`, PATIENCE_MS, async () => {
            return (await incidentsOf(theirs, agent)).find(({ kind, about }) =>
              kind === "failed" && about === name
            );
          }, 500);
          // Version 1.1.0 must read an entry with a reason, although it does not show the reason.
          equal(reason !== undefined, binary === ours || commit !== UNMARKED_COMMIT);
          failures.push(failure);
          await agent.signal("SIGTERM");
        }
        await Deno.remove(directory, { recursive: true });
      }),
    commit,
  );
}
