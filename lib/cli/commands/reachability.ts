/** Implements `serf reachability`, which tests whether the agent can reach every live member. */
import { goFixed } from "../../base/go_text.ts";
import { PING_ALL } from "../../rpc/messages.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { type CommandContext, defineCommand, orFail } from "../command.ts";
import { flag } from "../flags.ts";
import { interruptible } from "../interruptible.ts";
import { printable } from "../output.ts";
import { RPC_FLAGS, withClient } from "../rpc_options.ts";

const FALSE_FAILURES =
  "This could mean Serf is detecting false-failures due to a misconfiguration or network issue.";
const LOST_GOSSIP =
  "This could mean Serf gossip packets are being lost due to a misconfiguration or network issue.";

const TIPS = [
  "Allow UDP and TCP on the gossip port between all members.",
  "Set -advertise if other members cannot reach an agent at the address that it binds.",
  "Check firewalls and overloaded network devices. They may drop only some of the packets.",
  "Use the 'wan' profile if latency is high, as between sites. Its timeouts are longer.",
  "Run this test on other members, too. If only one of them misses a node, check the network between the two.",
];

/** Sends a query to all members, and reports live members that do not acknowledge it. */
export default defineCommand({
  name: "reachability",
  args: "[options]",
  ignoresArguments: true,
  about: [
    "Tests whether messages from the agent reach all live members. The command sends a query, and lists " +
    "the live members that do not acknowledge it.",
  ],
  flags: [
    ...RPC_FLAGS,
    flag("verbose", "bool", "", "Also show each acknowledgement, and how long the test took."),
  ],
}, (context) => {
  const onInterrupt = () => {
    context.platform.ui.out("Test interrupted\n");
    return 1;
  };
  return interruptible(
    context.platform,
    onInterrupt,
    () => withClient(context, (client) => test(client, context)),
  );
});

async function test(client: RpcClient, { flags, platform: { ui, clock } }: CommandContext): Promise<number> {
  const members = await orFail("Error getting members", client.members());
  const live = members.filter((member) => member.status === "alive").map((member) => member.name);
  ui.out(`Total members: ${members.length}, live members: ${live.length}\n`);
  const acks = new Acks(flags.bool("verbose") ?? false, (line) => ui.out(line), () => clock.nowMs());
  const { promise: done, resolve } = Promise.withResolvers<void>();
  await orFail(
    "Error sending query",
    client.query(PING_ALL, 0n, ({ type, from }) => {
      if (type === "done") resolve();
      else if (type === "ack" && from !== "") acks.onAck(from);
    }),
  );
  acks.onBegun();
  await Promise.race([done, client.closed]);
  acks.onEnd();
  return verdict(new Set(live), acks, (line) => ui.out(`${line}\n`));
}

/** Counts and prints acknowledgements. Prints nothing before the agent has confirmed that the query was sent. */
class Acks {
  count = 0;
  /** The names of the members that have acknowledged the query. */
  readonly names = new Set<string>();
  hasDuplicates = false;
  readonly #isVerbose: boolean;
  readonly #out: (line: string) => void;
  readonly #nowMs: () => number;
  #early = "";
  #hasBegun = false;
  #beginMs = 0;
  #lastMs = 0;

  constructor(isVerbose: boolean, out: (line: string) => void, nowMs: () => number) {
    this.#isVerbose = isVerbose;
    this.#out = out;
    this.#nowMs = nowMs;
    this.#lastMs = nowMs();
    this.#beginMs = this.#lastMs;
  }

  onAck(from: string): void {
    this.count++;
    if (this.#isVerbose) this.#say(printable`\tAck from '${from}'\n`);
    if (this.names.has(from)) {
      this.hasDuplicates = true;
      this.#say(printable`Duplicate response from '${from}'\n`);
    }
    this.names.add(from);
    this.#lastMs = this.#nowMs();
  }

  onBegun(): void {
    this.#hasBegun = true;
    this.#out(`Starting reachability test...\n${this.#early}`);
  }

  onEnd(): void {
    if (!this.#isVerbose) return;
    const seconds = (untilMs: number) => goFixed((untilMs - this.#beginMs) / 1000, 2);
    const total = seconds(this.#nowMs());
    this.#say(`Query time: ${total} sec, time to last response: ${seconds(this.#lastMs)} sec\n`);
  }

  #say(line: string): void {
    if (this.#hasBegun) this.#out(line);
    else this.#early += line;
  }
}

/** Prints the result. @returns the exit code. */
function verdict(live: ReadonlySet<string>, acks: Acks, say: (line: string) => void): number {
  if (acks.hasDuplicates) {
    say("Duplicate responses means there is a misconfiguration. Verify that node names are unique.");
  }
  if (acks.count === live.size) {
    say("Successfully contacted all live nodes");
    return acks.hasDuplicates ? 1 : 0;
  }
  const isMore = acks.count > live.size;
  say(
    isMore
      ? "Received more acks than live nodes! Acks from non-live nodes:"
      : "Received less acks than live nodes! Missing acks from:",
  );
  const [from, known] = isMore ? [acks.names, live] : [live, acks.names];
  for (const name of from) if (!known.has(name)) say(printable`\t${name}`);
  say(isMore ? FALSE_FAILURES : LOST_GOSSIP);
  say("\nTroubleshooting tips:");
  for (const tip of TIPS) say(`* ${tip}`);
  return 1;
}
