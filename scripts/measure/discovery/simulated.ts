/** How fast a new tag reaches the DNS answers of a large simulated cluster. */
import { decodeReply, encodeQuery } from "../../../tests/lab/dns_client.ts";
import { assert } from "../../../lib/base/assert.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { Responder } from "../../../lib/dns/responder.ts";
import { Zone } from "../../../lib/dns/zone.ts";
import type { Serf } from "../../../lib/serf/serf.ts";
import { SerfCluster } from "../../../lib/sim/serf_cluster.ts";

/** How long to wait for the members' startup gossip to finish. */
const REST_MS = 10_000;
const LIMIT_MS = 60_000;

/** @returns for each trial, the virtual milliseconds until 99 % of the members answer with the tagged member. */
export function timeToSpread(size: number, trials: number): number[] {
  const cluster = new SerfCluster({ seed: 1, size, checked: false, traced: false });
  const { clock } = cluster.world;
  cluster.formAtOnce();
  return Array.from({ length: trials }, (_, trial) => {
    cluster.runFor(REST_MS);
    const startMs = clock.nowMs();
    const query = encodeQuery(`web${trial}.service.serf`);
    // Maps each member that cannot answer yet to its member list revision. Its answer can only change when the list
    // does.
    const waiting = new Map(cluster.nodes.map(({ life: { serf } }) => [serf, serf.membersRevision]));
    cluster.node(trial).life.setTags({ [`web${trial}`]: "8080" });
    const hasSpread = cluster.runUntil(() => {
      for (const [serf, revision] of waiting) {
        if (serf.membersRevision === revision) continue;
        if (hasAnswer(serf, query)) waiting.delete(serf);
        else waiting.set(serf, serf.membersRevision);
      }
      return waiting.size <= size / 100;
    }, LIMIT_MS);
    assert(hasSpread, "the tag reaches the members");
    return clock.nowMs() - startMs;
  });
}

/** Queries a temporary zone, because keeping a zone for every member would take a gigabyte. */
function hasAnswer(serf: Serf, query: Uint8Array): boolean {
  const responder = new Responder(new Zone(serf, new SeededRandom(1)), () => false);
  return decodeReply(responder.answer(query, { dnsDomain: "serf", dnsTtlMs: 0 }).bytes).answers.length > 0;
}
