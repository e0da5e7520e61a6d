import { deepEqual, equal, match, rejects } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { JoinError, StateError, TransportError, WireError } from "../../../../lib/base/errors.ts";
import type { LogLevel } from "../../../../lib/base/ports.ts";
import type {
  MulticastLink,
  MulticastListener,
  MulticastOptions,
} from "../../../../lib/platform/platform.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { type DiscoveringAgent, Mdns } from "../../../../lib/daemon/join/mdns.ts";
import {
  answersTo,
  encodeQuestion,
  endpointsIn,
  serviceName,
} from "../../../../lib/daemon/join/mdns_packets.ts";

const CONFIG: DiscoveringAgent["config"] = {
  discover: "clu",
  nodeName: "n1",
  interfaceName: "eth0",
  keepJoining: true,
  mdnsInterface: "",
  mdnsDisableIpv4: false,
  mdnsDisableIpv6: true,
  replayOnJoin: true,
};
const SERVICE = serviceName("clu");
const PEER = "10.0.0.2";
const TIMEOUT = new TransportError("timeout", "i/o timeout");

/** A multicast network. The test sends the packets of all other hosts. */
class FakeNetwork {
  readonly clock = new SimClock();
  readonly local = { address: Address.fromHost("10.0.0.1", 7946) };
  readonly log: string[] = [];
  readonly joins: [addresses: readonly string[], replay: boolean][] = [];
  /** The joins that the agent has logged and reported, and those that it has only reported. */
  readonly followed: (readonly string[])[] = [];
  readonly reported: unknown[] = [];
  /** The member list, without the agent itself. */
  members: string[] = [];
  readonly serf = {
    state: "alive",
    memberlist: { isNew: true, aliveCount: 1 },
    members: () =>
      [this.local.address, ...this.members.map((host) => Address.fromHost(host, 1))]
        .map((address) => ({ address })),
  };
  readonly reporter = { hasMet: false, onJoin: (...result) => void this.reported.push(result) };
  /** Runs the join of one address. @returns the failure, if any. */
  join: (address: string) => Error | undefined | Promise<Error | undefined> = () => undefined;
  options: MulticastOptions | undefined = undefined;
  questions = 0;
  openQuestions = 0;
  isOpen = true;
  answer: (packet: Uint8Array) => void = () => {};
  fail: (error: unknown) => void = () => {};
  listener!: MulticastListener;

  start(config = CONFIG): Promise<Mdns> {
    const openMulticast = (
      options: MulticastOptions,
      listener: MulticastListener,
    ): Promise<MulticastLink> => {
      this.options = options;
      this.listener = listener;
      return Promise.resolve({
        query: (_bytes, onAnswer, onFailed) => {
          this.questions++;
          this.openQuestions++;
          this.answer = onAnswer;
          this.fail = onFailed;
          return () => this.openQuestions--;
        },
        close: () => void (this.isOpen = false),
      });
    };
    const log = (_: LogLevel, text: string, lines = "") => void this.log.push(text + lines);
    const logger = { enabled: () => true, log };
    return Mdns.start(
      {
        config,
        logger,
        serf: this.serf,
        reporter: this.reporter,
        contact: (addresses, replay) => this.#contact(addresses, replay),
        followJoin: async (addresses, _replay, join) => {
          this.followed.push(addresses);
          return (await join).contacted;
        },
      },
      this.local,
      { clock: this.clock, hostname: () => "box", openMulticast },
    );
  }

  async #contact(addresses: readonly string[], replay: boolean) {
    this.joins.push([addresses, replay]);
    const failures = (await Promise.all(addresses.map(this.join)))
      .flatMap((cause, index) => cause === undefined ? [] : [{ text: cause.message, cause, index }]);
    if (failures.length === addresses.length) throw new JoinError(failures);
    return { contacted: addresses.length - failures.length, failures };
  }

  /** Receives an answer from an agent at `host`. */
  answerFrom(host: string, port = 1): void {
    const own = { service: SERVICE, cluster: "clu", nodeName: "x", hostName: "y" };
    this.answer(answersTo(encodeQuestion(SERVICE), { ...own, address: Address.fromHost(host, port) })[0]!);
  }

  /** Answers the open question, and runs until the next one. @returns the addresses that the agent has tried. */
  async poll(...hosts: string[]): Promise<string[]> {
    const before = this.joins.length;
    for (const host of hosts) this.answerFrom(host);
    for (const ms of [500, 3_000, 56_500]) {
      this.clock.runFor(ms);
      await settled();
    }
    return this.joins.slice(before).flatMap(([addresses]) => addresses);
  }

  /** Answers each of `count` polls from {@linkcode PEER}. @returns the polls that led to a join, counted from 0. */
  async triedPolls(count: number): Promise<number[]> {
    const tried: number[] = [];
    for (let poll = 0; poll < count; poll++) if ((await this.poll(PEER)).length > 0) tried.push(poll);
    return tried;
  }
}

async function started(changes: Partial<typeof CONFIG> = {}): Promise<FakeNetwork> {
  const network = new FakeNetwork();
  await network.start({ ...CONFIG, ...changes });
  return network;
}

const hosts = (count: number, subnet = 1) =>
  Array.from({ length: count }, (_, i) => `10.${subnet}.${i >> 8}.${i & 255}`);

async function settled(): Promise<void> {
  for (let i = 0; i < 20; i++) await Promise.resolve();
}

Deno.test("Mdns joins all discovered agents in one call", async () => {
  const network = new FakeNetwork();
  const mdns = await network.start();
  deepEqual(network.options, { interfaceName: "eth0", port: 5353, groups: ["224.0.0.251"] });
  network.answerFrom("10.0.0.2");
  network.clock.runFor(60);
  network.answerFrom("10.0.0.3");
  network.answerFrom("10.0.0.2");
  network.clock.runFor(60);
  deepEqual(network.joins, []);
  network.clock.runFor(50);
  deepEqual(network.joins, [[["10.0.0.2:1", "10.0.0.3:1"], true]]);
  await settled();
  deepEqual(network.log, ["agent.mdns: Joined 2 hosts"]);
  network.members = ["10.0.0.2", "10.0.0.3"];
  network.clock.runFor(60_000);
  network.answerFrom("10.0.0.3");
  network.clock.runFor(4_000);
  equal(network.joins.length, 1);
  mdns.stop();
});

Deno.test("Mdns sends a question at once and then every minute, and accepts answers for 3 s", async () => {
  const network = new FakeNetwork();
  const mdns = await network.start();
  equal(network.questions, 1);
  network.clock.runFor(2_999);
  equal(network.openQuestions, 1);
  network.clock.runFor(2);
  equal(network.openQuestions, 0);
  network.clock.runFor(56_000);
  equal(network.questions, 1);
  network.clock.runFor(1_000);
  equal(network.questions, 2);
  mdns.stop();
});

Deno.test("Mdns logs failed questions and joins, and continues", async () => {
  const network = new FakeNetwork();
  const mdns = await network.start();
  network.join = () => new Error("no such thing");
  network.fail(new Error("network is unreachable"));
  network.answerFrom("10.0.0.2");
  network.clock.runFor(200);
  await settled();
  deepEqual(network.log, [
    "agent.mdns: Failed to poll for new hosts: network is unreachable",
    "agent.mdns: Failed to join: no such thing",
  ]);
  network.clock.runFor(60_000);
  equal(network.questions, 2);
  mdns.stop();
});

Deno.test("Mdns answers questions about its own cluster only", async () => {
  const network = new FakeNetwork();
  const mdns = await network.start();
  const replies: Uint8Array[] = [];
  network.listener.onPacket(encodeQuestion(SERVICE), (bytes) => replies.push(bytes));
  network.listener.onPacket(encodeQuestion(serviceName("other")), (bytes) => replies.push(bytes));
  deepEqual(replies.map((reply) => endpointsIn(reply, SERVICE)), [["10.0.0.1:7946"]]);
  mdns.stop();
});

Deno.test("Mdns.stop() stops questions and answers, and is idempotent", async () => {
  const network = new FakeNetwork();
  const mdns = await network.start();
  network.answerFrom("10.0.0.2");
  mdns.stop();
  mdns.stop();
  network.clock.runFor(200_000);
  deepEqual([network.isOpen, network.joins.length, network.questions], [false, 0, 1]);
});

Deno.test("Mdns rejects a cluster's name that does not fit into DNS", async () => {
  await rejects(
    new FakeNetwork().start({ ...CONFIG, discover: "x".repeat(80) }),
    /does not fit in a DNS name/,
  );
});

Deno.test("Mdns logs an interface on which it cannot listen", async () => {
  const network = await started();
  network.listener.onSkipped("eth1", "224.0.0.251", "no such device");
  match(network.log.join(), /^agent.mdns: Failed to listen for 224.0.0.251 on eth1: no such device\. /);
});

Deno.test("Mdns joins its own address only while the agent is new", async () => {
  for (const isNew of [true, false]) {
    const network = new FakeNetwork();
    network.serf.memberlist.isNew = isNew;
    await network.start();
    for (let poll = 0; poll < 3; poll++) {
      network.answerFrom("10.0.0.1", 7946);
      await network.poll();
    }
    deepEqual(network.joins, isNew ? [[["10.0.0.1:7946"], true]] : []);
  }
});

Deno.test("Mdns joins a member's address only after the member has dropped out of the list", async () => {
  // DNS packets and the member list abbreviate different zeros of the IPv6 address.
  for (const host of [PEER, "fd00:0:0:1::2"]) {
    const network = new FakeNetwork();
    network.members = [host];
    await network.start();
    deepEqual([await network.poll(host), await network.poll(host)], [[], []]);
    network.members = [];
    await network.poll();
    deepEqual(await network.poll(host), [String(Address.fromHost(host, 1))]);
  }
});

Deno.test("Mdns does not retry an address whose agent has joined during the poll", async () => {
  const network = await started();
  network.join = () => TIMEOUT;
  await network.poll(PEER);
  network.members = [PEER];
  deepEqual(await network.poll(PEER), []);
});

for (const kind of ["timeout", "refused", "unreachable", "local"] as const) {
  Deno.test(`Mdns retries an address in each poll that it answers, after the error '${kind}'`, async () => {
    const network = await started();
    network.join = () => new TransportError(kind, kind);
    deepEqual(await network.triedPolls(4), [0, 1, 2, 3]);
    deepEqual(await network.poll(), []);
  });
}

for (
  const [agent, failure] of [
    ["an agent with another key", new WireError("remote error: no installed keys could decrypt the message")],
    ["an agent with another label", new TransportError("closed", "EOF")],
    ["a member that advertises another address", undefined],
  ]
) {
  Deno.test(`Mdns backs off from ${agent}, up to 64 polls`, async () => {
    const network = await started();
    network.join = () => failure;
    deepEqual(await network.triedPolls(200), [0, 2, 6, 14, 30, 62, 126, 190]);
  });
}

Deno.test("Mdns backs off only from the address that rejected it, if one join has several results", async () => {
  const network = await started();
  network.join = (address) => ({ "10.0.0.3:1": new WireError("no"), "10.0.0.4:1": TIMEOUT })[address];
  const all = [PEER, "10.0.0.3", "10.0.0.4"];
  await network.poll(...all);
  deepEqual(await network.poll(...all), ["10.0.0.4:1"]);
});

Deno.test("Mdns ends the backoff when the agent at the address becomes a member", async () => {
  for (const isOwnJoin of [true, false]) {
    const network = await started();
    network.join = () => new WireError("no");
    await network.triedPolls(isOwnJoin ? 14 : 15);
    network.join = () => void (network.members = [PEER]);
    if (!isOwnJoin) {
      network.members = [PEER];
      await network.poll();
    }
    network.answerFrom(PEER);
    network.clock.runFor(4_000);
    await settled();
    network.members = [];
    network.clock.runFor(56_000);
    deepEqual(await network.triedPolls(1), [0]);
  }
});

Deno.test("Mdns does not retry an address while its join is running", async () => {
  for (const earlierPolls of [0, 1]) {
    const network = await started();
    network.join = () => TIMEOUT;
    await network.triedPolls(earlierPolls);
    const { promise, resolve } = Promise.withResolvers<Error>();
    network.join = () => promise;
    deepEqual(await network.triedPolls(3), [0]);
    resolve(TIMEOUT);
    deepEqual(await network.triedPolls(2), [1]);
  }
});

Deno.test("without keep_joining, Mdns tries a new address once, and retries it only while the agent is alone", async () => {
  const network = await started({ keepJoining: false });
  network.join = () => TIMEOUT;
  network.serf.memberlist.aliveCount = 2;
  deepEqual(await network.triedPolls(3), [0]);
  network.serf.memberlist.aliveCount = 1;
  deepEqual(await network.triedPolls(2), [0, 1]);
});

Deno.test("Mdns retries an address while the agent has peers, but not once it is leaving", async () => {
  const network = await started();
  network.join = () => TIMEOUT;
  network.serf.memberlist.aliveCount = 2;
  deepEqual(await network.triedPolls(2), [0, 1]);
  network.serf.state = "leaving";
  deepEqual(await network.triedPolls(2), []);
});

Deno.test("Mdns replays events in a retry if the agent has had peers, or has replay_on_join", async () => {
  for (const [replayOnJoin, hasMet] of [[false, false], [false, true], [true, false]]) {
    const network = await started({ replayOnJoin });
    network.join = () => TIMEOUT;
    network.reporter.hasMet = hasMet;
    await network.triedPolls(2);
    deepEqual(network.joins.map(([, replay]) => replay), [replayOnJoin, replayOnJoin || hasMet]);
  }
});

Deno.test("Mdns logs about one failed retry an hour, and logs and reports a successful one", async () => {
  const network = await started();
  network.join = () => TIMEOUT;
  await network.triedPolls(90);
  deepEqual([network.log.length, network.followed.length, network.reported], [4, 1, []]);
  network.join = () => undefined;
  await network.poll(PEER);
  deepEqual([network.log.at(-1), network.reported], ["agent.mdns: Joined 1 hosts", [[[`${PEER}:1`], ""]]]);
});

Deno.test("Mdns logs a join that the agent refuses, and logs no result after it has stopped", async () => {
  for (const result of [undefined, TIMEOUT]) {
    const network = new FakeNetwork();
    const mdns = await network.start();
    network.join = () => Promise.reject(new StateError("it has left"));
    await network.poll(PEER);
    network.join = () => (mdns.stop(), result);
    equal((await network.poll("10.0.0.3")).length, 1);
    deepEqual(network.log, ["agent.mdns: Failed to join: it has left"]);
  }
});

Deno.test("Mdns tries 256 new addresses in a poll, and retries 32 in rotation", async () => {
  const network = await started();
  network.join = () => TIMEOUT;
  const all = hosts(320);
  const polls: string[][] = [];
  for (let poll = 0; poll < 12; poll++) polls.push(await network.poll(...all));
  deepEqual(polls.map(({ length }) => length), [256, 64 + 32, ...Array(10).fill(32)]);
  equal(new Set(polls.slice(0, 2).flat()).size, 320);
  equal(new Set([polls[1].slice(64), ...polls.slice(2)].flat()).size, 320);
});

Deno.test("Mdns remembers the 4,096 addresses that answered last, and goes on joining new ones", async () => {
  const network = await started({ keepJoining: false });
  network.serf.memberlist.aliveCount = 2;
  const { promise, resolve } = Promise.withResolvers<undefined>();
  network.join = (address) => address === "10.0.0.3:1" ? promise : undefined;
  await network.poll(PEER, "10.0.0.3");
  for (let subnet = 1; subnet <= 16; subnet++) {
    equal((await network.poll(PEER, ...hosts(256, subnet))).length, 256);
  }
  // The result for an address that was forgotten during its join is harmless.
  resolve(undefined);
  await settled();
  equal(network.log.at(-1), "agent.mdns: Joined 2 hosts");
  deepEqual(await network.poll(PEER, "10.0.0.3"), ["10.0.0.3:1"]);
});
