/** The input and output of event handlers: agents of both programs run the same scripts in one cluster. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import {
  commandAt,
  eventually,
  PATIENCE_MS,
  runCommand,
  type RunningAgent,
  withAgents,
} from "../lab/agents.ts";
import { testBoth } from "../lab/binaries.ts";
import { untilIdle } from "../support/threads.ts";
import { createPlatform } from "../../lib/platform/deno_platform.ts";
import { PING_ALL } from "../../lib/rpc/messages.ts";
import { RpcClient } from "../../lib/rpc/rpc_client.ts";

const NET = "127.0.104";
const PATH = "/usr/local/bin:/usr/bin:/bin";

/** Appends the input of a script to `log`: `== EVENT`, its sorted variables, `--`, standard input, `..`. */
function recorder(log: string): string {
  return `{ echo "== $SERF_EVENT"; env | grep -a '^SERF_' | LC_ALL=C sort; echo --; cat; echo ..; } >> ${log}`;
}

/** One call of the recorder. */
interface HandlerCall {
  readonly event: string;
  readonly env: string[];
  readonly input: string;
}

async function callsIn(log: string, self: string): Promise<HandlerCall[]> {
  const text = await Deno.readTextFile(log).catch(() => "");
  return Array.from(text.matchAll(/^== (.*)\n([^]*?)--\n([^]*?)\.\.\n/gm), ([, event, env, input]) => ({
    event: event!,
    env: env!.trim().split("\n").map((line) => line.replace(`=${self}`, "=SELF")),
    input: sortedTags(event!, input!),
  }));
}

/** Sorts tags, because HashiCorp's agent writes them in any order. */
function sortedTags(event: string, input: string): string {
  if (!event.startsWith("member-")) return input;
  return input.replace(/[^\t\n]*$/gm, (tags) => tags.split(",").sort().join(","));
}

/** The records about one member only, without duplicates: HashiCorp's agent repeats updates. */
function about(log: readonly HandlerCall[], name: string): HandlerCall[] {
  const lines = log.filter(({ input }) =>
    input.startsWith(`${name}\t`) && input.indexOf("\n") === input.length - 1
  );
  return lines.filter((each, i) => i === 0 || JSON.stringify(each) !== JSON.stringify(lines[i - 1]));
}

/** Sorts by Lamport time, because user events arrive in any order. */
function inOrder(log: readonly HandlerCall[]): HandlerCall[] {
  const time = ({ env }: HandlerCall) => Number(/LTIME=(\d+)/.exec(env.join())![1]);
  return log.toSorted((a, b) => a.event === b.event ? time(a) - time(b) : a.event < b.event ? -1 : 1);
}

testBoth(
  "handlers: scripts of both agents receive the same environment and input for member events",
  async (ours, theirs) => {
    const directory = await Deno.makeTempDir();
    await withAgents(async (start) => {
      const args = (name: string) => [
        "-tag=role=watcher",
        "-tag=my-tag.x=a=b c",
        "-tag=9z=",
        "-profile=local",
        `-event-handler=*=${recorder(`${directory}/${name}`)}`,
      ];
      const env = { PATH, SERF_OF_THE_AGENT: "1", SERF_TAG_ROLE: "overridden" };
      const h = await start({ binary: theirs, name: "h1", host: `${NET}.1`, args: args("h1"), env });
      const o = await start({
        binary: ours,
        name: "o1",
        host: `${NET}.2`,
        args: [...args("o1"), `-join=${NET}.1`],
        env,
      });
      const both = [h, o];
      const expect = async (event: string) => {
        for (const agent of both) {
          await eventually(`${agent.name} receives ${event} of x`, PATIENCE_MS, async () => {
            const log = about(await callsIn(`${directory}/${agent.name}`, agent.name), "x");
            return log.at(-1)?.event === event;
          });
        }
      };
      // Otherwise, the joins of these two agents and of the third could be one event.
      for (const { name } of both) {
        await eventually(`${name} receives the first joins`, PATIENCE_MS, async () => {
          const inputs = (await callsIn(`${directory}/${name}`, name)).map(({ input }) => input).join("");
          return both.every((agent) => inputs.includes(`${agent.name}\t`));
        });
      }
      const spec = { binary: theirs, name: "x", host: `${NET}.3` };
      const joining = [`-join=${NET}.1`, "-profile=local"];
      const x = await start({ ...spec, args: [...joining, "-tag=role=a,b=\\t", "-tag=zone=e"] });
      await expect("member-join");
      await commandAt(theirs, x, "tags", "-set", "zone=w\tx", "-delete", "role");
      await expect("member-update");

      await commandAt(theirs, x, "leave");
      await x.ended();
      await expect("member-leave");
      const again = await start({ ...spec, args: [...joining, "-tag=role=z"] });
      await expect("member-join");
      await again.kill();
      await expect("member-failed");
      const [byTheirs, byOurs] = await Promise.all(
        both.map(async ({ name }) => about(await callsIn(`${directory}/${name}`, name), "x")),
      );
      deepEqual(byOurs, byTheirs);
      equal(byOurs!.length, 5);
      deepEqual(byOurs!.map(({ input }) => input.split("\t")[2]), ["a,b=\\t", "", "", "z", "z"]);
    });
    await Deno.remove(directory, { recursive: true });
  },
);

/** The response of both agents to each query. The last one comes later than any response to the others would. */
const RESPONSES = {
  fails: undefined,
  silent: undefined,
  large: undefined,
  killed: undefined,
  load: "load 1.5\n",
  both: "out\nerr\nend",
  input: "PAY LOAD\n",
};

const QUERY_LINES = [
  "[ERR] agent: Error invoking script 'echo not sent; exit 3': exit status 3",
  "[ERR] agent: Error invoking script 'echo partial; kill -9 $$': signal: killed",
  "[WARN] agent: Failed to respond to query 'query: large': failed to respond to key query: response exceeds limit of 1024 bytes",
];

/** Sends each query through HashiCorp's agent, with a timeout that outlasts the test. */
async function checkResponses(h: RunningAgent, o: RunningAgent): Promise<void> {
  const client = await RpcClient.connect(createPlatform(), h.rpc, "");
  const got: Record<string, Record<string, string>> = {};
  const logged = (line: string) =>
    eventually(`both log ${line}`, PATIENCE_MS, () => [h, o].every(({ output }) => output.includes(line)));
  try {
    for (const [name, response] of Object.entries(RESPONSES)) {
      const responses: Record<string, string> = got[name] = {};
      if (response !== undefined) { for (const line of QUERY_LINES) await logged(line); }
      const query = { ...PING_ALL, name, payload: new TextEncoder().encode("pay load"), requestAck: false };
      await client.query(query, 3_600_000_000_000n, ({ type, from, payload }) => {
        if (type === "response") responses[from] = new TextDecoder().decode(payload);
      });
      if (response === undefined) continue;
      await eventually(`both respond to ${name}`, PATIENCE_MS, () => Object.keys(responses).length === 2);
    }
  } finally {
    client.close();
  }
  await logged("[DEBUG] agent: Event 'query' script output: out\n");
  for (const [name, text] of Object.entries(RESPONSES)) {
    deepEqual(got[name], text === undefined ? {} : { h1: text, o1: text }, name);
  }
}

testBoth(
  "handlers: for user events and queries, scripts of both agents receive the same input, and their output has the same effect",
  async (ours, theirs) => {
    const directory = await Deno.makeTempDir();
    await withAgents(async (start) => {
      const args = (name: string) => [
        "-tag=role=web",
        "-log-level=debug",
        `-event-handler=user,query=${recorder(`${directory}/${name}`)}`,
        "-event-handler=query:load=echo load 1.5",
        "-event-handler=query:both=echo out; echo err >&2; printf end",
        "-event-handler=query:fails=echo not sent; exit 3",
        "-event-handler=query:silent=true",
        "-event-handler=query:input=tr a-z A-Z",
        "-event-handler=query:large=head -c 2000 /dev/zero | tr '\\0' x",
        "-event-handler=query:killed=echo partial; kill -9 $$",
      ];
      const env = { PATH };
      const h = await start({ binary: theirs, name: "h1", host: `${NET}.11`, args: args("h1"), env });
      const o = await start({
        binary: ours,
        name: "o1",
        host: `${NET}.12`,
        args: [...args("o1"), `-join=${NET}.11`],
        env,
      });
      const sent = ["plain", "", "two\nlines\n", "\ttab", "no newline", "\u00e4\u{1f600}"];
      for (const payload of sent) await commandAt(theirs, h, "event", "-coalesce=false", "deploy", payload);
      const count = async (wanted: number) => {
        for (const { name } of [h, o]) {
          await eventually(`${name} receives ${wanted}`, PATIENCE_MS, async () => {
            return (await callsIn(`${directory}/${name}`, name)).length === wanted;
          });
        }
      };
      await count(sent.length);
      await commandAt(theirs, o, "event", "-coalesce=false", "a b:c", "x");
      await count(sent.length + 1);
      await checkResponses(h, o);
      await count(sent.length + 1 + Object.keys(RESPONSES).length);
      const logs = await Promise.all([h, o].map(({ name }) => callsIn(`${directory}/${name}`, name)));
      const [byTheirs, byOurs] = logs.map(inOrder);
      deepEqual(byOurs, byTheirs);
    });
    await Deno.remove(directory, { recursive: true });
  },
);

testBoth(
  "handlers: a running script continues when its agent exits",
  async (ours, theirs) => {
    const directory = await Deno.makeTempDir();
    for (const [index, binary] of [theirs, ours].entries()) {
      const mark = `${directory}/${index}`;
      await withAgents(async (start) => {
        const waits = `until [ -e ${mark}.go ] || [ ! -e ${mark} ]; do sleep 0.1; done`;
        const script = `member-join=echo started > ${mark}; ${waits}; echo survived > ${mark}`;
        const agent = await start({
          binary,
          name: "a",
          host: `${NET}.${21 + index}`,
          args: [`-event-handler=${script}`],
          env: { PATH },
        });
        await eventually("it runs", PATIENCE_MS, () => Deno.readTextFile(mark).catch(() => undefined));
        equal(await agent.signal("SIGINT"), 0);
      });
      equal(await Deno.readTextFile(mark), "started\n");
      await Deno.writeTextFile(`${mark}.go`, "");
      await eventually(
        "it goes on",
        PATIENCE_MS,
        async () => (await Deno.readTextFile(mark)) === "survived\n",
      );
    }
    await Deno.remove(directory, { recursive: true });
  },
);

testBoth(
  "handlers: a SIGHUP replaces all handlers, or none if the new list has an error",
  async (ours, theirs) => {
    const info = new Map<string, string>();
    for (const [index, binary] of [theirs, ours].entries()) {
      const directory = await Deno.makeTempDir();
      const config = `${directory}/c.json`;
      const log = `${directory}/log`;
      const configure = (...handlers: string[]) =>
        Deno.writeTextFile(config, JSON.stringify({ event_handlers: handlers, log_level: "debug" }));
      await configure(`user=echo one >> ${log}`, "query:load=uptime");
      await withAgents(async (start) => {
        const agent = await start({
          binary,
          name: "a",
          host: `${NET}.${51 + index}`,
          args: [`-config-file=${config}`, `-event-handler=user:deploy=echo flag >> ${log}`],
          env: { PATH },
        });
        const send = async (...expected: string[]) => {
          await Deno.writeTextFile(log, "");
          await commandAt(theirs, agent, "event", "-coalesce=false", "deploy");
          await eventually(`${expected} from ${binary}`, PATIENCE_MS, async () => {
            const lines = (await Deno.readTextFile(log)).trim().split("\n").sort();
            return JSON.stringify(lines) === JSON.stringify([...expected].sort());
          });
        };
        const text = await commandAt(theirs, agent, "info");
        info.set(binary, /event_handlers:\n(\t.*\n)*/.exec(text)![0].replaceAll(directory, "DIR"));
        await send("one", "flag");
        await configure(`user=echo two >> ${log}`);
        Deno.kill(agent.pid, "SIGHUP");
        await eventually(
          "it reloads",
          PATIENCE_MS,
          () => agent.output.includes("Reloading configuration..."),
        );
        await untilIdle(agent.pid);
        await send("two", "flag");
        await configure("foo=x", `user=echo three >> ${log}`);
        Deno.kill(agent.pid, "SIGHUP");
        await eventually(
          "it refuses",
          PATIENCE_MS,
          () => agent.output.includes("==> Failed to reload configs\n"),
        );
        ok(agent.output.includes("Invalid event script: Event 'foo' invoking 'x'"), agent.output);
        await send("two", "flag");
      });
      await Deno.remove(directory, { recursive: true });
    }
    equal(info.get(ours), info.get(theirs));
  },
);

testBoth("handlers: HashiCorp's agent refuses an object, and skips a *.serf file", async (_, theirs) => {
  const directory = await Deno.makeTempDir();
  await Deno.writeTextFile(`${directory}/handlers.serf`, '{"event_handlers": [{"command": "true"}]}');
  await withAgents(async (start) => {
    const agent = await start({
      binary: theirs,
      name: "a",
      host: `${NET}.29`,
      args: [`-config-dir=${directory}`],
      env: { PATH },
    });
    await agent.kill();
  });
  await Deno.rename(`${directory}/handlers.serf`, `${directory}/handlers.json`);
  const args = ["agent", `-bind=${NET}.29`, `-rpc-addr=${NET}.29:7373`, `-config-dir=${directory}`];
  const { code, stdout } = await runCommand(theirs, args);
  equal(code, 1);
  ok(stdout.includes("'event_handlers[0]' expected type 'string'"), stdout);
  await Deno.remove(directory, { recursive: true });
});
