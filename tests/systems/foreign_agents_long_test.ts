/** Runs this program for other systems under emulators. They are slow, so the time limits are minutes. */
import { equal, match, ok } from "../support/assert.ts";
import { commandAt, eventually, membersOf, runCommand, withAgents } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import {
  DEBIAN_ROOT,
  foreignSerf,
  type ForeignSystem,
  LINUX_ARM64,
  STATIC_ARM64,
  WINDOWS,
} from "../support/foreign_system.ts";
import { CAN_FILTER } from "../lab/network/firewall.ts";
import { HostPair, KEY_FLAGS } from "../support/host_pair.ts";
import { RunningChild } from "../support/running_child.ts";

const LIMIT_MS = 300_000;

// The shell starts another program for these handlers.
testSystem(LINUX_ARM64, "127.16.1", "/bin/echo here");
testSystem(STATIC_ARM64, "127.16.3", "/bin/echo here");
testSystem(WINDOWS, "127.16.2", "cmd /C echo here");

Deno.test({
  name: "on Windows, the doctor and the commands recognize a firewall, a missing route and a taken port",
  ignore: OURS === undefined || DEBIAN_ROOT === undefined || !CAN_FILTER,
  fn: async (test) => {
    const directory = await Deno.makeTempDir({ prefix: "serf-systems-" });
    try {
      const windows = await foreignSerf(WINDOWS, directory);
      for (const [kind, key] of Object.entries(KEY_FLAGS)) {
        await test.step(kind, () => namesCauses(windows, key));
      }
    } finally {
      await Deno.remove(directory, { recursive: true });
    }
  },
});

async function namesCauses(windows: string, key: readonly string[]): Promise<void> {
  await using pair = await HostPair.create();
  await pair.start("two", [OURS!], key);
  await pair.start("one", [windows], [...key, "-bind=10.7.0.1", "-join=10.7.0.2"]);
  await pair.untilAlive();
  await pair.run("one", "ip route del 10.7.0.0/24");
  await pair.finds("one", ["route-missing one"]);
  await pair.run("one", "ip route add 10.7.0.0/24 dev eth0");
  await pair.untilAlive();
  await pair.filterOutput("one", "udp dport 7946 drop");
  await pair.finds("one", ["udp-outbound-blocked one"]);
  match(await pair.run("one", `${windows} agent -bind=10.7.0.1 || true`), /bind: address already in use/);
}

function testSystem(system: ForeignSystem, network: string, handler: string): void {
  Deno.test({
    name:
      `an agent on ${system.name} joins an agent on Linux x64, exchanges events and queries with it, and leaves`,
    ignore: OURS === undefined || DEBIAN_ROOT === undefined,
    fn: async () => {
      const directory = await Deno.makeTempDir({ prefix: "serf-systems-" });
      try {
        await meet(await foreignSerf(system, directory), network, directory, handler);
      } finally {
        await Deno.remove(directory, { recursive: true });
      }
    },
  });
}

async function meet(foreign: string, network: string, directory: string, handler: string): Promise<void> {
  await withAgents(async (start) => {
    const near = await start({
      binary: OURS!,
      name: "near",
      host: `${network}.1`,
      args: ["-event-handler=user:deploy=cat >deployed"],
    });
    const members = await runCommand(foreign, ["members", `-rpc-addr=${near.rpc}`], { timeoutMs: LIMIT_MS });
    equal(members.stdout.trim().split(/\s+/).join(" "), `near ${network}.1:7946 alive`, members.stderr);

    const rpc = `${network}.2:7373`;
    const far = new RunningChild(foreign, [
      "agent",
      "-node=far",
      `-bind=${network}.2`,
      `-rpc-addr=${rpc}`,
      `-join=${network}.1`,
      `-event-handler=query:where=${handler}`,
    ], directory);
    try {
      ok(await far.until("Log data will now stream in", LIMIT_MS), far.stdout + far.stderr);
      await eventually("the agents know each other", LIMIT_MS, async () => {
        const seen = await Promise.all([near.rpc, rpc].map((each) => membersOf(OURS!, each)));
        return seen.every((rows) =>
          rows.map(({ name, status }) => `${name} ${status}`).join() === BOTH_ALIVE
        );
      });
      const sent = await runCommand(OURS!, ["event", `-rpc-addr=${rpc}`, "deploy", "v1"]);
      equal(sent.code, 0, sent.stdout);
      await eventually("the event arrives", LIMIT_MS, async () => {
        const payload = await Deno.readTextFile(`${near.directory}/deployed`).catch(() => "");
        return payload === "v1\n";
      });
      const answers = await commandAt(OURS!, near, "query", "-timeout=20s", "-node=far", "where");
      ok(/Response from 'far': here/.test(answers), answers + far.stdout);
      const left = await runCommand(OURS!, ["leave", `-rpc-addr=${rpc}`], { timeoutMs: LIMIT_MS });
      equal(left.code, 0, left.stdout);
      equal(await far.ended(LIMIT_MS), 0, far.stdout);
      const rows = await membersOf(OURS!, near.rpc);
      equal(rows.find(({ name }) => name === "far")?.status, "left");
    } finally {
      await far.kill();
    }
  });
}

const BOTH_ALIVE = "far alive,near alive";
