/** A full disk: the agent reports it, keeps running, and loses no acknowledged data. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import {
  type CommandResult,
  eventually,
  membersOf,
  PATIENCE_MS,
  runCommand,
  RunningAgent,
} from "../lab/agents.ts";
import { OURS, THEIRS } from "../lab/binaries.ts";
import { EventTap } from "../support/event_tap.ts";
import { CAN_MOUNT, SmallDisk } from "../support/namespaces.ts";

const KEY = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
const NEW_KEY = "AAECAwQFBgcICQoLDA0ODw==";
/** After this number of events, HashiCorp's agent has filled the buffer of its snapshot. */
const EVENTS = 600;
const FILES = [
  "keys",
  "snapshot",
  "snapshot.deployed",
  "snapshot.events",
  "snapshot.extra",
  "snapshot.retained",
  "tags",
];

/** Runs agents one after the other on one small disk. */
class DiskAgent {
  /** The expected event clock of the snapshot. */
  eventTime = 1;
  #agent: RunningAgent | undefined;

  constructor(
    readonly binary: string,
    readonly host: string,
    readonly disk: SmallDisk,
    readonly isOurs: boolean,
  ) {}

  get agent(): RunningAgent {
    return this.#agent!;
  }

  async start(): Promise<void> {
    const { disk: { directory }, host, binary } = this;
    const args = [
      `-snapshot=${directory}/snapshot`,
      `-keyring-file=${directory}/keys`,
      `-tags-file=${directory}/tags`,
    ];
    this.#agent = await RunningAgent.start({ binary, name: "a", host, args });
  }

  async stop(): Promise<void> {
    await this.#agent?.kill();
  }

  by(command: string, ...args: string[]): Promise<CommandResult> {
    return runCommand(OURS!, [command, `-rpc-addr=${this.agent.rpc}`, ...args]);
  }

  /** Sends user events, and waits until the agent has handled all. */
  async acknowledges(count: number): Promise<void> {
    const tap = await EventTap.open(this.agent.rpc, "user");
    try {
      await tap.send(Array.from({ length: count }, () => ({ name: "e", payload: "", coalesce: false })));
      this.eventTime += count;
      await eventually("it has handled all events", PATIENCE_MS, async () => {
        // HashiCorp's agent can drop records from a stream during a burst.
        return this.isOurs ? tap.received.length === count : await this.#eventClock() === this.eventTime;
      });
    } finally {
      tap.close();
    }
  }

  /** Waits until the snapshot has the time of the last event. */
  async writesLastEvent(): Promise<void> {
    await eventually("the last event is written", PATIENCE_MS, async () => {
      return (await this.disk.read("snapshot")).includes(`event-clock: ${this.eventTime - 1}\n`);
    });
  }

  /** Checks that the agent runs, with these tags and the acknowledged event clock. */
  async isWell(tags: Record<string, string>): Promise<void> {
    const [member] = await membersOf(OURS!, this.agent.rpc);
    deepEqual([member?.name, member?.status, member?.tags], ["a", "alive", tags]);
    equal(await this.#eventClock(), this.eventTime);
  }

  async #eventClock(): Promise<number> {
    return Number(/event_time = (\d+)/.exec((await this.by("info")).stdout)![1]);
  }

  /** Starts the agent and fills its disk. @returns the agent's log line about the full disk. */
  async complaint(): Promise<string> {
    await this.start();
    // HashiCorp's agent writes a line only when another line follows. Ours can skip an event that the next one overtakes.
    await eventually("it is written", PATIENCE_MS, async () => {
      await this.acknowledges(1);
      return /^event-clock: [1-9]\d*\n/m.test(await this.disk.read("snapshot"));
    });
    // A buffered line could otherwise take a new page before the disk is full, and leave room for all later lines.
    if (this.isOurs) await this.writesLastEvent();
    await this.disk.fillPage("snapshot");
    await this.disk.fill();
    await this.acknowledges(EVENTS);
    const line = await eventually("it says so", PATIENCE_MS, () => {
      return /\[ERR\] serf: Failed to update snapshot: .*\n/.exec(this.agent.output)?.[0];
    });
    await this.isWell({ role: "web" });
    return line.replaceAll(this.disk.directory, "DIR");
  }
}

function testDisk(name: string, run: (ours: DiskAgent, theirs: DiskAgent) => Promise<void>): void {
  const ignore = OURS === undefined || THEIRS === undefined || !CAN_MOUNT;
  Deno.test({
    name,
    ignore,
    fn: async () => {
      const directory = await Deno.makeTempDir({ prefix: "serf-disk-" });
      const agents: DiskAgent[] = [];
      try {
        for (const [i, binary] of [OURS!, THEIRS!].entries()) {
          const place = `${directory}/${i}`;
          await Deno.mkdir(place);
          const disk = await SmallDisk.mount(place);
          await disk.write("keys", JSON.stringify([KEY]));
          await disk.write("tags", '{"role":"web"}');
          const executable = await disk.executable(`${directory}/agent-${i}`, binary);
          agents.push(new DiskAgent(executable, `127.0.108.${1 + i}`, disk, i === 0));
        }
        await run(agents[0]!, agents[1]!);
      } finally {
        for (const patient of agents) {
          await patient.stop();
          await patient.disk[Symbol.asyncDispose]();
        }
        await Deno.remove(directory, { recursive: true });
      }
    },
  });
}

testDisk(
  "full disk: both agents report that the snapshot cannot be written, and this agent then loses no data",
  async (ours, theirs) => {
    const [own, their] = await Promise.all([ours.complaint(), theirs.complaint()]);
    equal(own, "[ERR] serf: Failed to update snapshot: write DIR/snapshot: no space left on device\n");
    equal(own, their);

    await ours.disk.clear();
    equal(await ours.agent.signal("SIGTERM"), 1);
    await ours.start();
    await ours.isWell({ role: "web" });
    deepEqual(await ours.disk.names(), FILES);

    // The agent is killed while the disk is full. The earlier content is intact, and the agent starts.
    await ours.acknowledges(1);
    await ours.writesLastEvent();
    await ours.disk.fill();
    await ours.stop();
    await ours.start();
    await ours.isWell({ role: "web" });
  },
);

testDisk("full disk: changes of tags and keys fail, and their files stay unchanged", async (ours) => {
  await ours.start();
  const before = [await ours.disk.read("tags"), await ours.disk.read("keys")];
  await ours.disk.fill();
  const { directory } = ours.disk;
  const setsTags = () => ours.by("tags", "-set", "new=1");
  const installs = () => ours.by("keys", `-install=${NEW_KEY}`);
  deepEqual(await setsTags(), {
    code: 1,
    stdout:
      `Error setting tags: Failed to write tags file: open ${directory}/tags: no space left on device\n`,
    stderr: "",
  });
  const refused = await installs();
  equal(refused.code, 1);
  const complaint =
    `failed:  a  Failed to write keyring file: open ${directory}/keys: no space left on device\n`;
  ok(refused.stdout.includes(complaint), refused.stdout);
  ok(refused.stdout.endsWith("\nError installing key: 1/1 nodes reported failure\n"), refused.stdout);
  deepEqual([await ours.disk.read("tags"), await ours.disk.read("keys")], before);
  await ours.isWell({ role: "web" });

  await ours.disk.clear();
  equal((await setsTags()).code, 0);
  equal((await installs()).code, 0);
  await ours.stop();
  deepEqual(JSON.parse(await ours.disk.read("keys")), [KEY, NEW_KEY]);
  await ours.start();
  await ours.isWell({ role: "web", new: "1" });
  deepEqual(await ours.disk.names(), FILES);
});
