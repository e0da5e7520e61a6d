/**
 * What happens to a cluster of the agents a, b and c, and the alerts that must fire for it. To add a rule to
 * packaging/prometheus-alerts.yml, add its fault to {@linkcode FAULTS}.
 */
import { encodeText } from "../../../lib/base/byte_text.ts";
import { Address } from "../../../lib/base/address.ts";
import { ANY_HOST, CutKind } from "../../../lib/sim/faults.ts";
import type { Host } from "./host.ts";
import { MINUTE, type ScrapedCluster, SECOND } from "./scraped_cluster.ts";

export interface Situation {
  readonly name: string;
  /** All alerts that fire at some time, each with its `instance` or `member` if it has one: `SerfAgentNotReady c`. */
  readonly alerts: readonly string[];
  /** The label `service` of the scrape targets. */
  readonly targetService?: string;
  play(cluster: ScrapedCluster): Promise<void>;
}

const onAll = (alert: string) => ["a", "b", "c"].map((name) => `${alert} ${name}`);

const CHECKED = { checks: [{ tags: { web: "8080" }, command: "service-works", timeout: "1m" }] };

export const FAULTS: readonly Situation[] = [
  {
    name: "an agent is killed",
    alerts: ["SerfMemberFailed", "SerfAgentNotReady c"],
    async play(cluster) {
      await cluster.start();
      cluster.c.kill();
      await cluster.run(7 * MINUTE);
    },
  },
  {
    name: "a host is cut off",
    alerts: ["SerfMemberFailed", "SerfAgentNotReady c"],
    async play(cluster) {
      await cluster.start();
      await cutOff(cluster, cluster.c, 7 * MINUTE);
    },
  },
  {
    name: "a host fails 8 times in 12 minutes, and each time declares the others failed",
    alerts: ["SerfMemberFlaps c"],
    async play(cluster) {
      await cluster.start();
      await cluster.repeat(8, 50 * SECOND, () => cutOff(cluster, cluster.c, 40 * SECOND));
    },
  },
  ...[btoa("another key 0123"), ""].map((key): Situation => ({
    name: `a new host has ${key === "" ? "no" : "the wrong"} key for 17 minutes`,
    alerts: ["SerfKeyMismatch a", "SerfKeyMismatch b", "SerfAgentNotReady c"],
    async play(cluster) {
      cluster.c.configure({ encrypt_key: key });
      await cluster.start();
      await cluster.run(15 * MINUTE);
    },
  })),
  ...["5m", "15m"].map((interval): Situation => ({
    name: `a link is blocked, and an agent has the diagnosis_interval ${interval}`,
    alerts: ["SerfProblemFound"],
    async play(cluster) {
      cluster.a.configure({ diagnosis_interval: interval });
      await cluster.start();
      cluster.network.faults.cut(`${cluster.b.address}`, `${cluster.c.address}`, CutKind.all);
      await cluster.run(parseInt(interval) * MINUTE + 14 * MINUTE);
    },
  })),
  {
    name: "the only agent with diagnosis_interval has left",
    alerts: ["SerfDiagnosisStale", "SerfAgentNotReady c"],
    async play(cluster) {
      cluster.c.configure({ diagnosis_interval: "1m" });
      await cluster.start();
      cluster.c.signal("SIGINT");
      await cluster.run(10 * MINUTE);
    },
  },
  {
    name: "an agent crashes four times",
    alerts: ["SerfAgentRestarts c"],
    async play(cluster) {
      await cluster.start();
      await cluster.repeat(4, MINUTE, () => cluster.c.start());
    },
  },
  {
    name: "events are sent faster than gossip spreads them",
    alerts: ["SerfQueueLong a"],
    async play(cluster) {
      // With an older member, all events travel by gossip.
      cluster.c.configure({ protocol: 2 });
      await cluster.start({ gossip_interval: "5s", gossip_nodes: 1 });
      const send = (name: string) => cluster.sendEvent(name, "x".repeat(450));
      for (let i = 0; i < 2_000; i++) await send(`burst-${i}`);
      await cluster.repeat(11 * 60, SECOND, (round) => send(`more-${round}`));
    },
  },
  {
    name: "a service is down on one host, and on another one that is drained",
    alerts: ["SerfCheckFails c"],
    async play(cluster) {
      await cluster.start(CHECKED);
      cluster.b.drain(true);
      cluster.b.serviceFails = cluster.c.serviceFails = true;
      await cluster.run(7 * MINUTE);
    },
  },
  {
    name: "no host is the primary, although each host's check is allowed to fail",
    alerts: ["SerfServiceDown"],
    async play(cluster) {
      await cluster.start({ checks: [{ ...CHECKED.checks[0], may_fail: true }] });
      for (const host of cluster.hosts) host.serviceFails = true;
      await cluster.run(9 * MINUTE);
    },
  },
  {
    name: "one of two services is down, and the scrape targets have a `service` label",
    alerts: ["SerfServiceDown"],
    targetService: "serf",
    async play(cluster) {
      const healthy = { name: "other", command: "true", interval: "10s", tags: { other: "1" } };
      await cluster.start({ checks: [{ ...CHECKED.checks[0], may_fail: true }, healthy] });
      for (const host of cluster.hosts) host.serviceFails = true;
      await cluster.run(9 * MINUTE);
    },
  },
  {
    name: "a service fails for 20 s of each minute",
    alerts: ["SerfCheckFails c"],
    async play(cluster) {
      await cluster.start(CHECKED);
      await cluster.repeat(45, 20 * SECOND, (round) => void (cluster.c.serviceFails = round % 3 === 0));
    },
  },
  {
    name: "a handler fails at its first run, on all hosts",
    alerts: onAll("SerfHandlerFails"),
    async play(cluster) {
      await cluster.start();
      for (const host of cluster.hosts) host.handlerFails = () => true;
      await cluster.sendEvent("deploy");
      await cluster.run(2 * MINUTE);
    },
  },
  {
    name: "a handler fails before the first scrape",
    alerts: ["SerfHandlerFails c"],
    async play(cluster) {
      cluster.c.handlerFails = () => true;
      await cluster.start({ event_handlers: ["member-join=hosts.sh"] });
    },
  },
  {
    name: "a handler that has often worked begins to fail",
    alerts: ["SerfHandlerFails c"],
    async play(cluster) {
      await cluster.start();
      await cluster.repeat(5, SECOND, () => cluster.sendEvent("deploy"));
      await cluster.run(31 * MINUTE);
      cluster.c.handlerFails = () => true;
      await cluster.repeat(1, 2 * MINUTE, () => cluster.sendEvent("deploy"));
    },
  },
  {
    name: "the change to encryption is not finished on one host",
    alerts: ["SerfEncryptionNotEnforced c"],
    async play(cluster) {
      await cluster.start({ encrypt_verify_incoming: false });
      await cluster.run(15 * MINUTE);
      for (const host of [cluster.a, cluster.b]) {
        host.configure({ encrypt_verify_incoming: true });
        host.signal("SIGHUP");
      }
      await cluster.run(15 * MINUTE);
    },
  },
  {
    name: "the disk with a snapshot is full",
    alerts: ["SerfSnapshotFailed c"],
    async play(cluster) {
      await cluster.start();
      cluster.c.disks.get("/var/lib/serf/snapshot")!.capacityBytes = 0;
      await cluster.repeat(7, MINUTE, () => cluster.sendEvent("deploy"));
    },
  },
  {
    name: "a host misses an event, and cannot fetch it",
    alerts: ["SerfEventsMissed c"],
    async play(cluster) {
      await cluster.start();
      await missEvent(cluster, 4 * MINUTE);
    },
  },
  {
    name: "a handler hangs, and a reload removes it while events wait",
    alerts: ["SerfHandlerRunsDropped c"],
    async play(cluster) {
      await cluster.start();
      cluster.c.handlerHangs = true;
      await cluster.repeat(3, SECOND, () => cluster.sendEvent("deploy"));
      cluster.c.configure({ event_handlers: [] });
      cluster.c.signal("SIGHUP");
      await cluster.run(2 * MINUTE);
    },
  },
  {
    name: "an RPC client stops reading its events",
    alerts: ["SerfStreamDropped c"],
    async play(cluster) {
      await cluster.start();
      cluster.c.connectStalledClient();
      for (let i = 0; i < 1_400; i++) await cluster.sendEvent("news", "x".repeat(450));
      await cluster.run(2 * MINUTE);
    },
  },
];

/** What is normal in a night. */
export const HEALTHY: readonly Situation[] = [
  ...([["SIGTERM", SECOND], ["SIGTERM", 90 * SECOND], ["SIGINT", 90 * SECOND]] as const).map((
    [signal, downMs],
  ): Situation => ({
    name: `two rolling restarts with ${signal}, in which each agent is away for ${downMs / SECOND} s`,
    alerts: [],
    async play(cluster) {
      await cluster.start({ diagnosis_interval: "1m" });
      await cluster.repeat(6, MINUTE, async (round) => {
        const host = cluster.hosts[round % 3]!;
        await cluster.sendEvent("deploy");
        host.signal(signal);
        await cluster.run(downMs);
        host.start();
      });
      await cluster.run(15 * MINUTE);
    },
  })),
  {
    name: "a service restarts for a minute, and another one is drained and down for ten minutes",
    alerts: [],
    async play(cluster) {
      await cluster.start(CHECKED);
      cluster.b.drain(true);
      cluster.b.serviceFails = cluster.c.serviceFails = true;
      await cluster.run(MINUTE);
      cluster.c.serviceFails = false;
      await cluster.run(9 * MINUTE);
      cluster.b.serviceFails = false;
      cluster.b.drain(false);
      await cluster.run(6 * MINUTE);
    },
  },
  {
    name: "a missed event arrives a minute late",
    alerts: [],
    async play(cluster) {
      await cluster.start();
      await missEvent(cluster, MINUTE);
      await cluster.run(4 * MINUTE);
    },
  },
  {
    name: "a host is cut off for four minutes, and somebody asks the doctor once",
    alerts: [],
    async play(cluster) {
      await cluster.start();
      await cutOff(cluster, cluster.c, 4 * MINUTE, () => void cluster.c.fetch("/v1/findings"));
      await cluster.run(14 * MINUTE);
    },
  },
  {
    name: "a handler fails for every third event, and a load balancer sends HTTP to the gossip port",
    alerts: [],
    async play(cluster) {
      await cluster.start();
      let runs = 0;
      cluster.c.handlerFails = () => ++runs % 3 === 0;
      const balancer = cluster.network.attach(Address.fromHost("127.0.1.9", 80));
      const request = encodeText("GET / HTTP/1.0\r\n\r\n");
      await cluster.repeat(18, MINUTE, async () => {
        balancer.openExchange(cluster.a.address, request, SECOND, {
          newFrameReader: () => null,
          onReply() {},
          onError() {},
        });
        await cluster.sendEvent("deploy");
      });
    },
  },
];

/** Lets c miss an event. For `lengthMs`, it then gets datagrams, but cannot fetch the event over TCP. */
async function missEvent(cluster: ScrapedCluster, lengthMs: number): Promise<void> {
  const { faults } = cluster.network;
  const address = `${cluster.c.address}`;
  faults.cut(ANY_HOST, address);
  await cluster.repeat(1, 1.5 * SECOND, () => cluster.sendEvent("deploy"));
  faults.repair(ANY_HOST, address, CutKind.datagrams);
  await cluster.repeat(1, lengthMs, () => cluster.sendEvent("deploy"));
  faults.heal();
}

/** @param atEnd called 15 s before the end of the cut. */
async function cutOff(
  cluster: ScrapedCluster,
  host: Host,
  lengthMs: number,
  atEnd = () => {},
): Promise<void> {
  const others = cluster.hosts.filter((other) => other !== host).map(({ address }) => `${address}`);
  cluster.network.faults.partition([[`${host.address}`], others]);
  await cluster.run(lengthMs - 15 * SECOND);
  atEnd();
  await cluster.run(15 * SECOND);
  cluster.network.faults.heal();
}
