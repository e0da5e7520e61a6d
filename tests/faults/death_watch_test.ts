/**
 * Tests the death watch in a small cluster of both programs, with ended processes and with network faults that look
 * like ended processes.
 */
import { deepEqual, ok } from "../support/assert.ts";
import { eventually, sleep } from "../lab/agents.ts";
import { CAN_FILTER, countOpened, Firewall } from "../lab/network/firewall.ts";
import { makeUrgent, Priority } from "../lab/faults/priority.ts";
import {
  AGREE_MS,
  type FaultCluster,
  noFailureReports,
  type Step,
  testFaults,
} from "../lab/faults/fault_cluster.ts";

const OURS = ["o01", "o02", "o03", "o04", "o05", "o06"];
const MEMBERS = [...OURS, "h01"];
const DEBUG = { args: ["-log-level=debug"] };
/**
 * Time to wait for false reports of failures. The death watch declares a member failed after 2.5 s, probes and a
 * confirmed suspicion after about 6 s.
 */
const OBSERVE_MS = 7_000;
/** The number of idle connections that each of our agents keeps to other members. */
const HELD = 3;
const STREAM_LOST = /^.*Connection to (\S+) closed unexpectedly.*$/gm;
const PROCESS_ENDED = /^.*Marking (\S+) as failed: its process has ended.*$/gm;

/** The member with a firewall that rejects TCP. */
const FILTERED = "o03";
/**
 * A gateway rejects the packets from three members to one member. That member keeps three connections to our other
 * five agents, so at least one connection leads to the three members.
 */
const CUT_OFF = "o04";
const REJECTED = ["o01", "o02", "o05"];
const RESTARTED = "o05";
const KILLED = "o06";
/** For each of these members, the network and the process fail together. */
const VANISHED = ["o05", "o06"] as const;

testFaults(
  "faults: the death watch reports processes that exited, and no running member",
  6,
  runSteps,
  CAN_FILTER,
  MEMBERS,
);

async function runSteps(cluster: FaultCluster, step: Step): Promise<void> {
  const { lab } = cluster;
  // An agent must restart before the death watch reports it, even while other tests start their clusters.
  await using _priority = await makeUrgent(Deno.pid, Priority.highest);
  await cluster.start(MEMBERS, DEBUG);
  await cluster.agree();

  await step("a firewall resets a member's TCP connections: no member is declared failed", async () => {
    const lost = await noFailures(cluster, async () => {
      await using firewall = await Firewall.rejectTcp(lab, cluster.hostOf(FILTERED));
      await observe(firewall, MEMBERS.map((name) => cluster.hostOf(name)));
    });
    ok(lost.includes(FILTERED), "others have lost a connection");
  });

  await step(
    "a gateway rejects packets from three members to another member: no member is declared failed",
    async () => {
      const rejected = REJECTED.map((name) => cluster.hostOf(name));
      const lost = await noFailures(cluster, async () => {
        await using firewall = await Firewall.rejectHosts(lab, cluster.hostOf(CUT_OFF), rejected);
        await observe(firewall, rejected);
      });
      ok(lost.includes(CUT_OFF), "others have lost a connection");
    },
  );

  await step("a process is killed and starts again at once: no member is declared failed", async () => {
    const lost = await noFailures(cluster, async () => {
      await cluster.kill(RESTARTED);
      await cluster.start([RESTARTED], DEBUG);
      await sleep(OBSERVE_MS);
    });
    ok(lost.includes(RESTARTED), "others have lost a connection");
  });

  await step(
    "a member stops without leaving and starts 2 s later: no member is declared failed",
    async () => {
      const lost = await noFailures(cluster, async () => {
        await cluster.agent(RESTARTED).stop("SIGTERM");
        await sleep(2_000);
        await cluster.start([RESTARTED], DEBUG);
        await sleep(OBSERVE_MS);
      });
      deepEqual(lost, [], "it said goodbye on all connections");
    },
  );

  await step("all members restart one after the other: no member is declared failed", async () => {
    const lost = await noFailures(cluster, async () => {
      for (const name of MEMBERS) {
        // A connection that begins in the moment when its member ends has no goodbye.
        await allHeld(cluster);
        await cluster.agent(name).stop("SIGTERM");
        await cluster.start([name], DEBUG);
      }
      await sleep(OBSERVE_MS);
    });
    deepEqual(lost, [], "they said goodbye on all connections");
  });

  await step("a process is killed: all others report it, and our agents log the reason", async () => {
    const reasons = await cluster.watch(PROCESS_ENDED);
    await onlyFailure(cluster, KILLED, () => cluster.kill(KILLED));
    const informed = (await reasons()).map(({ by, member }) => `${by} ${member}`).sort();
    deepEqual(informed, OURS.filter((name) => name !== KILLED).map((name) => `${name} ${KILLED}`));
    await cluster.start([KILLED], DEBUG);
    await cluster.agree();
  });

  await step("a process exits, and then its host loses the network: all others report it", async () => {
    const [name] = VANISHED;
    await onlyFailure(cluster, name, async () => {
      await cluster.kill(name);
      await lab.unplug(cluster.hostOf(name));
    });
  });

  await step("a process exits on a host that no longer receives packets: all others report it", async () => {
    const [, name] = VANISHED;
    const isCut = (_: number, to: number) => to === cluster.hostOf(name);
    await onlyFailure(cluster, name, async () => {
      lab.setAll({ lossRatio: 1 }, isCut);
      await cluster.kill(name);
    });
    ok(lab.counters(isCut).lost > 0, "packets were lost");
  });
}

/** Resets the idle connections to `peers`, and waits. Then each rule of the firewall must have rejected packets. */
async function observe(firewall: Firewall, peers: readonly number[]): Promise<void> {
  ok(await firewall.resetStreams(peers) > 0, "connections were reset");
  await sleep(OBSERVE_MS);
  const rejected = await firewall.rejected();
  ok(rejected.length === 2 && rejected.every((count) => count > 0), `${rejected} packets rejected`);
}

/**
 * Causes a fault while all idle connections are open. No member may report another member as failed.
 * @returns the names of members to which another member lost a connection without a goodbye.
 */
async function noFailures(cluster: FaultCluster, fault: () => Promise<void>): Promise<string[]> {
  await allHeld(cluster);
  const failureReports = await cluster.watch();
  const lost = await cluster.watch(STREAM_LOST);
  await fault();
  await cluster.agree();
  noFailureReports(await failureReports(), MEMBERS);
  return (await lost()).map(({ member }) => member);
}

/**
 * Ends a member while all idle connections are open. The others must lose connections to this member only, and report
 * only this member as failed.
 */
async function onlyFailure(cluster: FaultCluster, name: string, end: () => Promise<void>): Promise<void> {
  await allHeld(cluster);
  const failureReports = await cluster.watch();
  const lost = await cluster.watch(STREAM_LOST);
  await end();
  const running = [...cluster.agents.keys()];
  await cluster.agree(AGREE_MS, running, (member) => running.includes(member) ? "alive" : "failed");
  noFailureReports(await failureReports(), running);
  deepEqual([...new Set((await lost()).map(({ member }) => member))], [name], "lost connections");
}

/** Waits until each of our agents has opened its idle connections. */
async function allHeld(cluster: FaultCluster): Promise<void> {
  for (const name of cluster.agents.keys()) {
    if (!OURS.includes(name)) continue;
    await eventually(`${name} holds connections`, AGREE_MS, async () => {
      return await countOpened(cluster.lab, cluster.hostOf(name)) >= HELD;
    });
  }
}
