/** Members that cannot take part in deployments: library members, and agents of an unsupported release. */
import { BatchLease } from "../../../lib/deploy/leases/batch_lease.ts";
import { serveEmptySurveys } from "../../../lib/peers/empty_surveys.ts";
import { PeerCalls } from "../../../lib/peers/peer_calls.ts";
import { encodeTags, ExtensionLevel } from "../../../lib/serf/members/tags.ts";
import { decodeJson } from "../../../lib/wire/json.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { bytesOf, type FleetHost, startLed } from "./fleet.ts";

/** Rewrites the version in the requests that `host` receives, or in its replies. */
function withVersion(host: FleetHost, where: "request" | "reply", agentVersion: string | undefined): void {
  const { extension } = host.agent.serf;
  const { onRequest } = extension;
  const rewrite = (bytes) => bytesOf(JSON.stringify({ ...decodeJson(bytes), agentVersion }));
  extension.onRequest = (bytes) =>
    where === "request" ? onRequest(rewrite(bytes)) : rewrite(onRequest(bytes));
}

const UNSUPPORTED = {
  "has an older extension level": (leader: FleetHost, { name }: FleetHost) => {
    const member = leader.agent.serf.member(name);
    Object.assign(member, { meta: Uint8Array.of(...encodeTags(member.tags, 5), ExtensionLevel.services) });
  },
  "replies without a version": (_: FleetHost, host: FleetHost) => withVersion(host, "reply", undefined),
};

for (const [sign, makeUnsupported] of Object.entries(UNSUPPORTED)) {
  Deno.test(`A rollout leaves out a host that ${sign}, and lists it as too old`, async () => {
    const [fleet, leader, h1, h2] = await startLed(2);
    makeUnsupported(leader, h2);
    const rollout = await fleet.plan(leader, "v1");
    await fleet.finish(rollout);
    deepEqual([rollout.outcome.summary, rollout.outcome.exitCode], ["Done: 1 ok. Too old: h2", 2]);
    deepEqual([h1.payloads, h2.payloads], [["v1"], []]);
  });
}

Deno.test("A host refuses a run from a leader of an unsupported release", async () => {
  const [fleet, leader, h1] = await startLed(1);
  withVersion(h1, "request", undefined);
  match(
    (await fleet.rollOut(leader, "v1"))[0],
    /^h1 failed it needs a leader with version .* Upgrade the agent on h0$/,
  );
  deepEqual(h1.payloads, []);
});

Deno.test("A host accepts a leader whose extension level it doesn't see, as after stale gossip", async () => {
  const [fleet, leader, h1] = await startLed(1);
  const member = h1.agent.serf.member(leader.name);
  Object.assign(member, { meta: encodeTags(member.tags, 5) });
  await fleet.rollOut(leader, "v1");
  deepEqual(h1.payloads, ["v1"]);
});

const LIBRARY_MEMBERS = {
  "this release": ({ agent, clock }: FleetHost) => serveEmptySurveys(new PeerCalls(agent.serf, clock)),
  "an unsupported release": ({ agent }: FleetHost) => agent.serf.extension.onRequest = () => bytesOf("{}"),
};

for (const [release, makeLibraryMember] of Object.entries(LIBRARY_MEMBERS)) {
  Deno.test(`Library members of ${release} are not arbiters, so two rollouts never hold the same batch lease`, async () => {
    const [fleet, ...hosts] = await startLed(5);
    for (const host of hosts.slice(0, 3)) makeLibraryMember(host);
    const [first, second] = hosts.slice(0, 2).map(({ name: from, agent: { serf }, clock }, index) => {
      // A second `PeerCalls` takes over the incoming requests.
      const { onRequest } = serf.extension;
      const calls = new PeerCalls(serf, clock);
      serf.extension.onRequest = onRequest;
      const owner = { ownerId: index + 1, name: `deploy${index}`, version: "v1", by: "", from };
      return new BatchLease({ roster: serf, calls, clock }, owner);
    });
    equal(await fleet.until(first.acquire(["batch-reboot"], true)), undefined);
    equal((await fleet.until(second.acquire(["batch-reboot"], true)))?.name, "deploy0");
  });
}
