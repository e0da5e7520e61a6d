/**
 * One server replaces another. Two load balancers, one of each program, have the classic pair of handlers, which edit one
 * file without a lock. Twenty clusters run side by side, because they mostly wait.
 */
import { deepEqual } from "../support/assert.ts";
import { commandAt, eventually, PATIENCE_MS, sleep, withPeers } from "../lab/agents.ts";
import { testBoth } from "../lab/binaries.ts";

const CLUSTERS = 20;
/** The time between two clusters, so that their agents do not start at the same time. */
const GAP_MS = 1_000;

/** Edits a copy of the file `$1` for each web server. The pause stands for HAProxy's check of the copy. */
const editing = (edit: string) =>
  `while read -r name address role _; do
    [ "$role" = web ] || continue
    ${edit} > "$1.$$"
    sleep 0.3
    mv "$1.$$" "$1"
    echo "$SERF_EVENT $name" >> "$1.done"
  done`;
const ADD = editing('{ cat "$1"; echo "server $name"; }');
const REMOVE = editing('grep -v "^server $name$" "$1"');

/** @returns the files of our balancer and of HashiCorp's after the replacement. */
async function replaceServer(
  ours: string,
  theirs: string,
  cluster: number,
  directory: string,
): Promise<string[]> {
  const hostOf = (index: number) => `127.78.${cluster}.${index}`;
  const files = ["ours", "theirs"].map((name) => `${directory}/${name}-${cluster}.cfg`);
  const done = (line: string) =>
    eventually(
      line,
      PATIENCE_MS,
      () => files.every((file) => Deno.readTextFileSync(`${file}.done`).includes(line)),
    );
  await withPeers(async (start) => {
    const server = (name: string, index: number) =>
      start({ binary: theirs, name, host: hostOf(index), args: ["-tag=role=web"] });
    const [old, next] = [await server("old", 3), await server("new", 4)];
    const balancers = [];
    for (const [index, binary] of [ours, theirs].entries()) {
      await Deno.writeTextFile(files[index], "backend web\n");
      await Deno.writeTextFile(`${files[index]}.done`, "");
      const args = [
        `-join=${hostOf(3)}`,
        `-event-handler=member-join=sh ${directory}/add.sh ${files[index]}`,
        `-event-handler=member-leave,member-failed=sh ${directory}/remove.sh ${files[index]}`,
      ];
      const env = { PATH: "/usr/bin:/bin" };
      balancers.push(await start({ binary, name: `balancer${index}`, host: hostOf(index + 1), args, env }));
    }
    await done("member-join old");
    const left = old.signal("SIGINT");
    // The join follows within the second in which the balancer collects changes.
    await eventually("the leave", PATIENCE_MS, () => balancers[0].output.includes("EventMemberLeave: old"));
    await commandAt(theirs, next, "join", hostOf(1), hostOf(2));
    await Promise.all([left, done("member-leave old"), done("member-join new")]);
  });
  return files.map((file) => Deno.readTextFileSync(file));
}

testBoth(
  "handlers: when a server replaces another, the scripts of both programs list only the new one, in 20 clusters",
  async (ours, theirs) => {
    const directory = await Deno.makeTempDir();
    await Deno.writeTextFile(`${directory}/add.sh`, ADD);
    await Deno.writeTextFile(`${directory}/remove.sh`, REMOVE);
    const runs = Array.from({ length: CLUSTERS }, async (_, cluster) => {
      await sleep(cluster * GAP_MS);
      return await replaceServer(ours, theirs, cluster, directory);
    });
    // After an error, the other clusters still have to end their agents.
    await Promise.allSettled(runs);
    const results = await Promise.all(runs);
    const wrong = (index: number) =>
      results.filter((files) => files[index] !== "backend web\nserver new\n").length;
    deepEqual({ ours: wrong(0), theirs: wrong(1) }, { ours: 0, theirs: 0 });
    await Deno.remove(directory, { recursive: true });
  },
);
