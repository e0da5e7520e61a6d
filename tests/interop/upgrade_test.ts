/** A host changes from HashiCorp's agent to this one, as an upgrade of Debian's package does. */
import { equal, ok } from "../support/assert.ts";
import { commandAt, eventually, membersOf, PATIENCE_MS, withPeers } from "../lab/agents.ts";
import { testBoth } from "../lab/binaries.ts";

testBoth(
  "upgrade interop: without a snapshot and a join, the new agent lists its cluster, and gets no old events",
  (ours, theirs) =>
    withPeers(async (start) => {
      // With this profile, the peer reports a failure only after half a minute.
      const peer = await start({
        binary: theirs,
        name: "peer",
        host: "127.13.200.1",
        args: ["-profile=wan"],
      });
      const before = await start({ binary: theirs, name: "x", host: "127.13.200.2" });
      await commandAt(theirs, before, "join", peer.spec.host);
      await commandAt(theirs, peer, "event", "-coalesce=false", "deploy");
      await eventually("the event arrives", PATIENCE_MS, () => before.output.includes("user-event: deploy"));
      // For a moment, the peer still gossips the event. Then it is old.
      await eventually("the end of its gossip", PATIENCE_MS, async () => {
        return /\bevent_queue = 0$/m.test(await commandAt(theirs, peer, "info"));
      });
      equal(await before.signal("SIGTERM"), 1);

      const after = await start({ binary: ours, name: "x", host: "127.13.200.2" });
      await eventually("both are alive for both", PATIENCE_MS, async () => {
        const lists = await Promise.all([peer, after].map(({ rpc }) => membersOf(theirs, rpc)));
        return lists.every((list) => list.length === 2 && list.every(({ status }) => status === "alive"));
      });
      await commandAt(theirs, peer, "event", "-coalesce=false", "restart");
      await eventually("new events arrive", PATIENCE_MS, () => after.output.includes("user-event: restart"));
      ok(!after.output.includes("user-event: deploy"), after.output);
      ok(!peer.output.includes("EventMemberFailed"), peer.output);
    }),
);
