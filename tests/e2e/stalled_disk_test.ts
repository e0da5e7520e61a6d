/** Agents and members of the library whose file system has stalled. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import {
  type CommandResult,
  eventually,
  membersOf,
  PATIENCE_MS,
  runCommand,
  withAgents,
} from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import type { Diagnosis } from "../../lib/doctor/finding.ts";
import { FreezableDisk } from "../support/freezable_disk.ts";
import { MemberProgram, type Runtime, RUNTIMES } from "../support/member_runtimes.ts";
import { CAN_MOUNT } from "../support/namespaces.ts";
import { RunningChild } from "../support/running_child.ts";
import { untilWaitsForDisk } from "../support/threads.ts";

const KEY = btoa("k".repeat(32));
const NEW_KEY = btoa("n".repeat(32));
const HOST = "127.0.93.1";
const WITNESS = "127.0.93.2";

function testOnDisk(name: string, run: (disk: FreezableDisk) => Promise<void>): void {
  Deno.test({
    name: `e2e: ${name}`,
    ignore: OURS === undefined || !CAN_MOUNT,
    async fn() {
      await using disk = await FreezableDisk.mount();
      await run(disk);
    },
  });
}

function serf(host: string, command: string, ...args: string[]): Promise<CommandResult> {
  return runCommand(OURS!, [command, `-rpc-addr=${host}:7373`, ...args], { timeoutMs: 2 * PATIENCE_MS });
}

/** Runs `body` beside the agent `stalled`, which has all its files and its log on the disk. */
async function withAgentOn(disk: FreezableDisk, body: (agent: RunningChild) => Promise<void>): Promise<void> {
  await disk.write("keyring", JSON.stringify([KEY]));
  const files = ["snapshot", "history", "tags-file", "keyring-file"]
    .map((flag) => `-${flag}=${disk.directory}/${flag.replace("-file", "")}`);
  const agent = new RunningChild("/usr/bin/env", [
    ...[...disk.prefix, "/bin/sh", "-c", `exec "$@" >${disk.directory}/log 2>&1`, "sh"],
    ...[OURS!, "agent", "-node=stalled", `-bind=${HOST}`, `-rpc-addr=${HOST}:7373`, ...files],
  ], "/");
  try {
    await eventually("the agent runs", PATIENCE_MS, async () => (await serf(HOST, "members")).code === 0);
    await body(agent);
  } finally {
    await agent.kill();
  }
}

async function slowDiskFinding(): Promise<Diagnosis["findings"][number] | undefined> {
  const { findings }: Diagnosis = JSON.parse((await serf(WITNESS, "doctor", "-format=json")).stdout);
  return findings.find(({ code }) => code === "disk-slow");
}

testOnDisk(
  "an agent with a frozen disk stays a member, and writes everything afterwards",
  (disk) =>
    withAgentOn(disk, (agent) =>
      withAgents(async (start) => {
        const changes = await disk.frozen(async () => {
          await start({
            binary: OURS!,
            name: "witness",
            host: WITNESS,
            args: [`-encrypt=${KEY}`, `-join=${HOST}`],
          });
          equal((await serf(WITNESS, "event", "deploy")).code, 0);
          // The agent prints its metrics to standard error.
          agent.signal("SIGUSR2");
          let answered = 0;
          const changes = ["a=1", "b=2"].map((tag) =>
            serf(HOST, "tags", "-set", tag).finally(() => answered++)
          );
          const keys = await serf(HOST, "keys", `-install=${NEW_KEY}`);
          match(keys.stdout + keys.stderr, /1\/2 nodes reported success/);

          const names = [
            ..."snapshot history tags keyring".split(" ").map((f) => `${disk.directory}/${f}`),
            "its log",
          ];
          const finding = await eventually("the doctor names each file", PATIENCE_MS, async () => {
            const finding = await slowDiskFinding();
            return names.every((name) => finding?.text.includes(name)) && finding;
          });
          deepEqual([finding.severity, finding.members], ["error", ["stalled"]]);
          for (const host of [HOST, WITNESS]) {
            const rows = await membersOf(OURS!, `${host}:7373`);
            deepEqual(rows.map(({ status, tags }) => [status, tags]), [["alive", {}], ["alive", {}]]);
          }
          equal(answered, 0);
          return changes;
        });
        deepEqual((await Promise.all(changes)).map(({ code }) => code), [0, 0]);
        deepEqual(JSON.parse(await disk.read("tags")), { a: "1", b: "2" });
        const written = {
          snapshot: "event-clock: 1",
          history: "witness",
          keyring: NEW_KEY,
          log: "responded after",
        };
        for (const [file, text] of Object.entries(written)) {
          await eventually(
            `${file} has ${text}`,
            PATIENCE_MS,
            async () => (await disk.read(file)).includes(text),
          );
        }
        ok(!(await serf(WITNESS, "history")).stdout.includes("failed"));
      })),
);

testOnDisk(
  "an agent that leaves with a frozen disk closes its ports at once, and then waits",
  (disk) =>
    withAgentOn(disk, async (agent) => {
      await disk.frozen(async () => {
        equal((await serf(HOST, "leave")).code, 0);
        await eventually("the port is closed", PATIENCE_MS, () =>
          Deno.connect({ hostname: HOST, port: 7946 }).then((conn) =>
            void conn.close(), () => true));
      });
      equal(await agent.ended(), 0);
      match(await disk.read("snapshot"), /^leave$/m);
      match(await disk.read("history"), /"stopped"/);
    }),
);

testOnDisk("library members answer queries while their disk is frozen, on each runtime", async (disk) => {
  await using program = await MemberProgram.bundle();
  const runtimes = Object.keys(RUNTIMES) as Runtime[];
  await withAgents(async (start) => {
    await start({ binary: OURS!, name: "witness", host: WITNESS });
    const children = await Promise.all(runtimes.map((name, i) => {
      const options = {
        name,
        bind: `127.0.93.${10 + i}`,
        join: [WITNESS],
        snapshot: `${disk.directory}/${name}`,
      };
      return program.start(name, options, disk.prefix);
    }));
    await disk.frozen(async () => {
      const allAnswer = async () => {
        const { stdout } = await serf(WITNESS, "query", "-timeout=1m", "-format=json", "alive");
        deepEqual(Object.keys(JSON.parse(stdout).Responses).sort(), runtimes.toSorted());
      };
      // Each query is a line of the snapshot.
      await allAnswer();
      for (const { pid } of children) await untilWaitsForDisk(pid);
      await allAnswer();
      for (const child of children) child.signal("SIGTERM");
      for (const child of children) ok(await child.until("closed"), child.stderr);
    });
    for (const child of children) {
      equal(await child.ended(), 0);
      match(
        child.stderr,
        /^(serf-agent: The latest changes to \S+ may be lost: the disk has not responded for 5.0 s\n){1,3}$/,
      );
    }
  });
});
