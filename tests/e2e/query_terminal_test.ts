/** A script reads `serf query` through a pseudo-terminal, as it does behind `docker exec -it` or `ssh -t`. */
import { PATIENCE_MS, withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { deepEqual, equal, ok } from "../support/assert.ts";
import { inFolder } from "../support/installation.ts";
import { RunningChild } from "../support/running_child.ts";

const PROGRESS = "0 of 1, waiting for a";

/** @returns the lines without the progress line, which a busy machine can show for a fast handler too. */
async function linesOf(query: RunningChild): Promise<string[]> {
  equal(await query.ended(), 0, query.stdout);
  return query.stdout.trimEnd().split("\r\n").filter((line) => line !== `${PROGRESS}\r\x1b[K\x1b[A`);
}

const textOf = (name: string) => [
  `Query '${name}' dispatched`,
  "Ack from 'a'",
  "Response from 'a': yes",
  "Total Acks: 1",
  "Total Responses: 1",
];

testOurs(
  "e2e: on a terminal, a query prints valid JSON and intact lines",
  (ours) =>
    inFolder((folder) =>
      withAgents(async (start) => {
        const { rpc } = await start({
          binary: ours,
          name: "a",
          host: "127.0.191.1",
          args: [
            "-event-handler=query:fast=echo yes",
            `-event-handler=query:slow=until [ -e ${folder}/go ]; do /bin/sleep 0.05; done; echo yes`,
          ],
        });
        const query = (args: string) => {
          const command = `${ours} query -rpc-addr=${rpc} -timeout=${PATIENCE_MS}ms ${args}`;
          return new RunningChild("/usr/bin/script", ["-qefc", command, "/dev/null"], folder);
        };
        const checkJson = async (json: RunningChild) => {
          equal(await json.ended(), 0, json.stdout);
          deepEqual(JSON.parse(json.stdout), { Acks: ["a"], Responses: { a: "yes\n" } });
        };

        deepEqual(await linesOf(query("fast")), textOf("fast"));
        await checkJson(query("-format=json fast"));

        const json = query("-format=json slow");
        const text = query("slow");
        ok(await text.until(PROGRESS), text.stdout);
        await Deno.writeTextFile(`${folder}/go`, "");
        deepEqual(await linesOf(text), textOf("slow"));
        await checkJson(json);
      })
    ),
);
