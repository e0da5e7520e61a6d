/** Snapshots are interchangeable: each program continues with the snapshot of the other. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import {
  commandAt,
  eventually,
  membersOf,
  PATIENCE_MS,
  runCommand,
  type RunningAgent,
  withAgents,
} from "../lab/agents.ts";
import { testBoth } from "../lab/binaries.ts";

const REJOINED = "Re-joined to previously known node: ";

/** Runs an agent with its own snapshot file. */
async function withFile(run: (path: string) => Promise<void>): Promise<void> {
  const directory = await Deno.makeTempDir({ prefix: "serf-snapshot-" });
  try {
    await run(`${directory}/snapshot`);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

function linesOf(path: string): string[] {
  return Deno.readTextFileSync(path).split("\n").slice(0, -1);
}

function aliveLines(path: string): number {
  return linesOf(path).filter((line) => line.startsWith("alive: ")).length;
}

async function aliveAt(binary: string, agent: RunningAgent): Promise<string[]> {
  const members = await membersOf(binary, agent.rpc);
  return members.filter(({ status }) => status === "alive").map(({ name }) => name);
}

/**
 * `first` runs, joins, receives an event and is killed. `second` continues with its snapshot.
 * @param block the digit after `127.0.103.` in the addresses of this test.
 */
async function inherits(first: string, second: string, stays: string, block: number): Promise<void> {
  await withFile((path) =>
    withAgents(async (start) => {
      const host = (index: number) => `127.0.103.${block}${index}`;
      const peer = await start({ binary: stays, name: "the peer", host: host(1) });
      const args = [`-snapshot=${path}`, `-join=${host(1)}`];
      const before = await start({ binary: first, name: "x", host: host(2), args });
      ok(before.output.includes("Snapshot: true"), before.output);
      let count = 0;
      // HashiCorp's agent writes a line only when another line follows.
      await eventually("the snapshot is written", PATIENCE_MS, async () => {
        await runCommand(stays, ["event", `-rpc-addr=${peer.rpc}`, "-coalesce=false", `deploy-${++count}`]);
        const lines = linesOf(path);
        // Ours can skip the line of an event that the next one overtakes.
        const hasThree = lines.some((line) => Number(/^event-clock: (\d+)$/.exec(line)?.[1]) >= 3);
        return hasThree && lines.includes(`alive: the peer ${host(1)}:7946`);
      }, 300);
      await before.kill();

      const after = await start({ binary: second, name: "x", host: host(2), args: [`-snapshot=${path}`] });
      await eventually("it rejoins by itself", PATIENCE_MS, () => after.output.includes(REJOINED));
      ok(after.output.includes(`${REJOINED}the peer: ${host(1)}:7946`), after.output);
      await eventually("both are alive for both", PATIENCE_MS, async () => {
        const seen = [await aliveAt(stays, peer), await aliveAt(stays, after)];
        return seen.every((names) => names.join() === "the peer,x");
      });
      // If the agent received old events again, they would come before this new event.
      await runCommand(stays, ["event", `-rpc-addr=${peer.rpc}`, "-coalesce=false", "deploy-now"]);
      await eventually("it receives new events", PATIENCE_MS, () =>
        after.output.includes("user-event: deploy-now\n"));
      for (const old of [1, 2, 3]) {
        ok(!after.output.includes(`user-event: deploy-${old}\n`), after.output);
      }
    })
  );
}

testBoth("snapshot interop: this agent resumes from HashiCorp's snapshot", (ours, theirs) => {
  return inherits(theirs, ours, theirs, 1);
});

testBoth("snapshot interop: HashiCorp's agent resumes from this agent's snapshot", (ours, theirs) => {
  return inherits(ours, theirs, theirs, 2);
});

testBoth(
  "snapshot interop: each agent respects a leave in the other's snapshot, and ignores it with -rejoin",
  async (ours, theirs) => {
    for (const [index, [first, second]] of [[ours, theirs], [theirs, ours]].entries()) {
      await withFile((path) =>
        withAgents(async (start) => {
          const host = (number: number) => `127.0.103.${3 + index}${number}`;
          const snapshot = `-snapshot=${path}`;
          const peer = await start({ binary: theirs, name: "peer", host: host(1) });
          const args = [snapshot, `-join=${host(1)}`];
          const before = await start({ binary: first!, name: "x", host: host(2), args });
          await commandAt(theirs, before, "leave");
          equal(await before.ended(), 0);
          const lines = linesOf(path);
          const leave = lines.indexOf("leave");
          ok(leave >= 0, lines.join("\n"));
          ok(lines.slice(leave + 1).every((line) => line.startsWith("clock: ")), lines.join("\n"));

          const away = await start({ binary: second!, name: "x", host: host(2), args: [snapshot] });
          // An agent begins to rejoin at its start, and reports its own join a second later.
          await eventually("it has started", PATIENCE_MS, () =>
            away.output.includes("Received event: member-join"));
          ok(!away.output.includes("Attempting re-join"), away.output);
          deepEqual(await aliveAt(theirs, away), ["x"]);
          await away.kill();

          Deno.writeTextFileSync(
            path,
            lines.map((line) =>
              `${line}\n`
            ).join(""),
          );
          const back = await start({
            binary: second!,
            name: "x",
            host: host(2),
            args: [snapshot, "-rejoin"],
          });
          await eventually("it rejoins", PATIENCE_MS, () => back.output.includes(REJOINED));
          ok(back.output.includes("Ignoring previous leave in snapshot"), back.output);
          await eventually("both are alive again", PATIENCE_MS, async () => {
            return (await aliveAt(theirs, peer)).join() === "peer,x";
          });
        })
      );
    }
  },
);

testBoth("snapshot interop: both agents log the same lines about a corrupt file", async (ours, theirs) => {
  const broken =
    "alive: nospace\nclock: x\nclock: 7\nevent-clock: -1\nquery-clock: 99999999999999999999999\n" +
    "bogus line\n\n# c\ncoordinate: {}\nnot-alive: zz\n";
  const complaints: string[][] = [];
  for (const [index, binary] of [ours, theirs].entries()) {
    await withFile((path) =>
      withAgents(async (start) => {
        Deno.writeTextFileSync(path, broken);
        const host = `127.0.103.5${index}`;
        const agent = await start({ binary, name: "x", host, args: [`-snapshot=${path}`] });
        await eventually("it logs", PATIENCE_MS, () => agent.output.includes("EventMemberJoin"));
        complaints.push(
          agent.output.split("\n").filter((line) => line.includes("[WARN] serf: ")).map((line) =>
            line.slice(line.indexOf("["))
          ),
        );
      })
    );
  }
  equal(complaints[0]!.length, 6);
  deepEqual(complaints[0], complaints[1]);
});

testBoth("snapshot interop: both agents write the same lines for the same events", async (ours, theirs) => {
  const files: string[] = [];
  for (const binary of [ours, theirs]) {
    await withFile((path) =>
      withAgents(async (start) => {
        const args = [`-snapshot=${path}`];
        const agent = await start({ binary, name: "x y", host: "127.0.103.91", args });
        const call = (...words: string[]) =>
          runCommand(theirs, [words[0]!, `-rpc-addr=${agent.rpc}`, ...words.slice(1)]);
        for (const [index, name] of ["a", "b"].entries()) {
          await call("event", "-coalesce=false", name);
          // Our agent writes this line after the file of positions. HashiCorp's keeps it in a buffer.
          const isWritten = () => Deno.readTextFileSync(path).includes(`event-clock: ${index + 1}\n`);
          if (binary === ours) await eventually("the event is saved", PATIENCE_MS, isWritten);
        }
        await call("query", "-timeout=100ms", "q");
        await call("reachability");
        equal(await agent.signal("SIGINT"), 0);
        files.push(Deno.readTextFileSync(path));
      })
    );
  }
  equal(
    files[0],
    "alive: x y 127.0.103.91:7946\n# self: x y\nevent-clock: 1\nevent-clock: 2\nquery-clock: 1\nquery-clock: 2\nleave\nclock: 1\n",
  );
  equal(files[0].replace("# self: x y\n", ""), files[1]);
});

testBoth(
  "snapshot interop: both agents report the same error for a file that cannot be opened",
  async (ours, theirs) => {
    for (const args of [["-snapshot=/none/s"], ["-snapshot=/tmp"], ["-snapshot=/none/s", "-rejoin"]]) {
      const run = (binary: string) =>
        runCommand(binary, [
          "agent",
          "-node=x",
          "-bind=127.0.103.60",
          "-rpc-addr=127.0.103.60:7373",
          ...args,
        ]);
      const [own, their] = [await run(ours), await run(theirs)];
      equal(own.stdout, their.stdout);
      equal(own.code, their.code);
    }
  },
);

testBoth(
  "snapshot interop: after an outage of all agents of a mixed cluster, they rejoin without -join",
  async (ours, theirs) => {
    const directory = await Deno.makeTempDir({ prefix: "serf-snapshot-" });
    try {
      const specs = [ours, theirs, ours, theirs].map((binary, i) => ({
        binary,
        name: `n${i}`,
        host: `127.0.103.7${i}`,
        args: [`-snapshot=${directory}/${i}`],
      }));
      const all = "n0,n1,n2,n3";
      const allAlive = async (agents: RunningAgent[]) => {
        for (const agent of agents) if ((await aliveAt(theirs, agent)).join() !== all) return false;
        return true;
      };
      await withAgents(async (start) => {
        const agents: RunningAgent[] = [];
        for (const spec of specs) {
          const args = [...spec.args, ...agents.slice(0, 1).map(({ spec }) => `-join=${spec.host}`)];
          agents.push(await start({ ...spec, args }));
        }
        await eventually("the cluster forms", PATIENCE_MS, () => allAlive(agents));
        await eventually("all snapshots know all", PATIENCE_MS, async () => {
          await runCommand(theirs, ["event", `-rpc-addr=${agents[0]!.rpc}`, "tick"]);
          return specs.every((_, i) => aliveLines(`${directory}/${i}`) >= 4);
        });
      });
      await withAgents(async (start) => {
        const agents: RunningAgent[] = [];
        for (const spec of [...specs].reverse()) {
          agents.push(await start(spec));
        }
        await eventually("the cluster is whole again", PATIENCE_MS, () => allAlive(agents));
      });
    } finally {
      await Deno.remove(directory, { recursive: true });
    }
  },
);
