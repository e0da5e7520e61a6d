/** Link checks and reports that other hosts request: they cost the agent and third hosts little. */
import { reporterOf } from "../support/reporting_cluster.ts";
import { deepEqual, equal, ok } from "../support/assert.ts";
import { decodeReport } from "../../lib/agent/diagnosis/report_exchange.ts";
import type { Reporter } from "../../lib/agent/diagnosis/reporter.ts";
import type { AgentReport } from "../../lib/report/report.ts";
import { MemberHistory } from "../../lib/report/member_history.ts";
import { encodeAlive } from "../../lib/memberlist/messages/messages.ts";
import { SerfLife } from "../../lib/sim/serf_life.ts";
import { SimCluster } from "../../lib/sim/sim_cluster.ts";
import { MsgpackWriter } from "../../lib/wire/msgpack_writer.ts";
import { SERF_VSN } from "../support/fakes/memberlist.ts";

/** A request can list this many members. */
const LISTED = 32;
/** The number of the simulated host to which the forged members belong. */
const VICTIM = 200;

/** A cluster without probes and gossip. So all packets belong to link tests. */
class QuietCluster {
  readonly cluster: SimCluster<SerfLife>;
  readonly reporter: Reporter;

  constructor(size: number) {
    const quiet = { probeIntervalMs: 1e7, gossipIntervalMs: 1e7, pushPullIntervalMs: 1e7 };
    // Not checked, because the checker fails at forged members.
    this.cluster = new SimCluster({ seed: 1, size, checked: false }, (node, ports) => {
      return new SerfLife(node, ports, { remembers: true, memberlist: quiet });
    });
    this.cluster.formAtOnce();
    this.reporter = reporterOf(this.cluster.world.clock, this.cluster.node(0).life);
  }

  /** Adds members with forged messages. @param hosts the number of different addresses. */
  forge(count: number, hosts: number): string[] {
    const names = Array.from({ length: count }, (_, i) => `forged${i}`);
    for (const [i, node] of names.entries()) {
      const writer = new MsgpackWriter();
      const { ip: addr, port } = this.cluster.world.address(VICTIM + i % hosts);
      encodeAlive(writer, { incarnation: 1, node, addr, port, meta: new Uint8Array(0), vsn: SERF_VSN });
      this.cluster.node(0).memberlist.onPacket(this.cluster.world.address(VICTIM), writer.copy());
    }
    return names;
  }

  /** Requests checks of `names` ten times per second. @returns the number of sent bytes and connections. */
  async flood(seconds: number, names: readonly string[]): Promise<{ bytes: number; connections: number }> {
    const { counters } = this.cluster.world.network;
    const { packetBytesSent, exchangesOpened } = counters;
    for (let i = 0; i < 10 * seconds; i++) {
      this.reporter.answer(names);
      this.cluster.runFor(100);
      await new Promise(setImmediate); // The checks continue in microtasks.
    }
    return {
      bytes: counters.packetBytesSent - packetBytesSent,
      connections: counters.exchangesOpened - exchangesOpened,
    };
  }

  answer(names: readonly string[] = []): AgentReport {
    return decodeReport(this.reporter.answer(names))!;
  }
}

Deno.test("requested link tests: many forged members at one address cause no more packets than one member", async () => {
  const quiet = new QuietCluster(1);
  const { bytes, connections } = await quiet.flood(15, quiet.forge(LISTED, 1));
  ok(bytes > 0 && bytes < 6_500, `${bytes} bytes`);
  ok(connections > 0 && connections <= 33, `${connections} connections`);
});

Deno.test("requested link tests: a member that answers is checked once per second", async () => {
  const quiet = new QuietCluster(2);
  const { bytes, connections } = await quiet.flood(10, ["n1"]);
  ok(bytes > 10_000 && bytes < 20_000, `${bytes} bytes`);
  ok(connections >= 9 && connections <= 11, `${connections} connections`);
});

Deno.test("requested link tests: each member of a healthy cluster is checked, and the next report has the results", async () => {
  const quiet = new QuietCluster(LISTED + 1);
  const names = quiet.cluster.nodes.slice(1).map(({ name }) => name);
  await quiet.flood(1, names);
  deepEqual(quiet.answer().checks.map(({ to }) => to).sort(), names.sort());
});

Deno.test("a report for another agent covers only the checked members, so its cost does not grow with the cluster", async () => {
  const quiet = new QuietCluster(2);
  const { history } = quiet.cluster.node(0).life;
  quiet.forge(500, 500);
  let reads = 0;
  history!.of = (name) => {
    reads++;
    return MemberHistory.prototype.of.call(history, name);
  };
  equal(quiet.reporter.report().members.length, 502);
  equal(reads, 502);
  deepEqual(quiet.answer().members, []);
  equal(reads, 502);
  await quiet.flood(2, ["n1", "forged7"]);
  deepEqual(quiet.answer().members.map(({ name }) => name).sort(), ["forged7", "n1"]);
});
