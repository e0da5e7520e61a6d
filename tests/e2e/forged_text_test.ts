/** Names, tags and payloads with line ends and escape sequences: logs and terminals show them escaped. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import { commandAt, eventually, membersOf, PATIENCE_MS, runCommand, withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { Forger } from "../support/forger.ts";
import { RunningChild } from "../support/running_child.ts";

const HOST = "127.18.1.1";
/** A forged log line, then a sequence that clears a line of a terminal. */
const FORGED = "\n2026/01/01 00:00:00 [ERR] serf: forged\x1b[2K";
const NAME = `x${FORGED}`;
const TAGS = new Map([["role", `web${FORGED}`], ["\u202eedoc", "\x9b2K"]]);
const SHOWN_NAME = String.raw`x\n2026/01/01 00:00:00 [ERR] serf: forged\x1b[2K`;

// deno-lint-ignore no-control-regex
const CONTROL = /[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e]/;

/** Fails if `text` contains a control sequence, or a line that begins like the forged one. */
function isHarmless(text: string): void {
  ok(!CONTROL.test(text), `control characters in ${JSON.stringify(text)}`);
  ok(!/^ *2026\/01\/01/m.test(text), `a forged line in ${text}`);
}

testOurs(
  "e2e: names, tags and payloads cannot forge log lines or control a terminal",
  (ours) =>
    withAgents(async (start) => {
      const agent = await start({
        binary: ours,
        name: "target",
        host: HOST,
        args: [
          "-log-level=debug",
          "-event-handler=user=cat",
          "-event-handler=query=printf 'one\\n\\033[2Ktwo\\n'",
        ],
        env: { PATH: "/usr/bin:/bin" },
      });
      const forger = new Forger(HOST);
      await forger.alive(NAME, TAGS, Uint8Array.of(127, 18, 1, 9));
      await forger.event(5, NAME, new TextEncoder().encode(`payload${FORGED}\nlast line`));
      forger.close();
      await eventually("the log shows what came", PATIENCE_MS, () => agent.output.includes("last line"));

      const members = await commandAt(ours, agent, "members", "-detailed");
      equal(members.trimEnd().split("\n").length, 2);
      ok(members.includes(`${SHOWN_NAME}  127.18.1.9:7946`), members);
      deepEqual((await membersOf(ours, agent.rpc)).map(({ name }) => name).sort(), ["target", NAME]);
      const asked = await runCommand(ours, ["rtt", `-rpc-addr=${agent.rpc}`, NAME]);
      const reached = await runCommand(ours, ["reachability", "-verbose", `-rpc-addr=${agent.rpc}`]);
      const monitored = await monitorText(ours, agent.rpc);
      for (const text of [members, asked.stdout, reached.stdout, monitored, agent.output]) isHarmless(text);
      for (const text of [monitored, agent.output]) {
        ok(text.includes(`[INFO] serf: EventMemberJoin: ${SHOWN_NAME} 127.18.1.9\n`), text);
        ok(
          text.includes(
            "script output: payload\n\t2026/01/01 00:00:00 [ERR] serf: forged\\x1b[2K\n\tlast line\n",
          ),
        );
      }

      const query = ["query", "-timeout=1m", "-node=target", `-rpc-addr=${agent.rpc}`, "q"];
      const piped = await runCommand(ours, query);
      ok(
        piped.stdout.includes("Response from 'target': one\n\x1b[2Ktwo\n"),
        "programs get answers as they are",
      );
      const onTerminal = await runCommand("/usr/bin/script", [
        "-qec",
        [ours, ...query].join(" "),
        "/dev/null",
      ]);
      ok(onTerminal.stdout.includes("Response from 'target': one\r\n\t\\x1b[2Ktwo\r\n"), onTerminal.stdout);
    }),
);

/** The output of `monitor`, up to the end of the forged payload. */
async function monitorText(binary: string, rpc: string): Promise<string> {
  const monitor = new RunningChild(binary, ["monitor", "-log-level=debug", `-rpc-addr=${rpc}`], "/");
  ok(await monitor.until("last line\n"), monitor.stdout + monitor.stderr);
  await monitor.kill();
  return monitor.stdout;
}
