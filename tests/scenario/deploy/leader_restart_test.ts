/** A leader extends its lease before it restarts itself. Whole agents, in virtual time. */
import { deepEqual, equal, ok } from "../../support/assert.ts";
import { HANDLER, startLed } from "./fleet.ts";

/** Each request or write takes one or two of the simulation's 50 ms steps. */
const MARGIN_MS = 500;

/** The leader h1 deploys last, and its reboot outlasts a lease that was not extended. */
async function startFleet() {
  const eventHandlers = [{ ...HANDLER, restarts: "host" }];
  const [fleet, viewer, leader, other] = await startLed(
    2,
    (all) => all.map((host) => host.configure({ eventHandlers })),
  );
  // The reboot begins before the next periodic renewal, which would extend the lease again.
  const atEnd = () => leader.after(100, () => leader.restart("host", 40_000, viewer));
  leader.behave = () => ({ ms: 100, outcome: "works", atEnd });
  other.behave = () => ({ ms: 100, outcome: "works", exitCode: 99 });
  // While the leader saves the rollout, a renewal without the extension goes out.
  leader.disks.get("/s.deployed").whenReady = (write) => leader.after(5, write);
  return { fleet, viewer, leader, other };
}

/** Calls `intercept` instead of sending a renewal of the rollout's lease that announces the leader's own restart. */
function interceptRenewals(leader, intercept) {
  const { extension } = leader.agent.serf;
  const ask = extension.ask.bind(extension);
  extension.ask = (member, bytes, done) => {
    const { lease } = JSON.parse(new TextDecoder().decode(bytes)).request;
    const send = () => ask(member, bytes, done);
    if (!lease?.restarting?.includes(leader.name)) send();
    else intercept({ to: member.name, isExtended: lease.awayMs > 0, send });
  };
}

Deno.test("A renewal that arrives a second late does not undo the extension of the leader's lease", async () => {
  const { fleet, viewer, leader, other } = await startFleet();
  const late = [];
  interceptRenewals(leader, ({ to, isExtended, send }) => {
    if (isExtended) return send();
    // TCP resends a lost SYN after a second.
    late.push(to);
    leader.after(1_000, send);
  });
  const { agent } = leader;
  const rollout = await fleet.plan(leader, "v1", { retain: true });
  rollout.start();
  await fleet.reach(() => !leader.isRunning);
  deepEqual(late.toSorted(), ["h0", "h2"]);

  const next = await fleet.plan(viewer, "v2", { filterNodes: ["h2"], minHealthy: "0" });
  next.start();
  await fleet.reach(() => leader.agent !== agent);
  deepEqual(other.payloads, ["v1"]);
  const resumed = await leader.agent.deployments.rollout(rollout.plan.id);
  await fleet.finish(resumed);
  equal(resumed.view().end.summary, "Done: 2 ok. Retained");
  deepEqual(await fleet.finish(next), ["h2 ok"]);
});

for (
  const [state, delayMs, waitMsMax] of [["healthy", 0, 0], ["slow", 4_000, 5_000], ["dead", Infinity, 5_000]]
) {
  Deno.test(`A ${state} member delays the leader's restart by at most ${waitMsMax / 1_000} s`, async () => {
    const { fleet, leader } = await startFleet();
    const drainMs = 2_000;
    let announcedMs;
    let extendedMs;
    interceptRenewals(leader, ({ to, isExtended, send }) => {
      announcedMs ??= leader.clock.nowMs();
      if (to === "h2" && isExtended) extendedMs ??= leader.clock.nowMs();
      if (to === "h2") leader.after(100, send);
      else if (delayMs < Infinity) leader.after(delayMs, send);
    });
    (await fleet.plan(leader, "v1")).start();
    await fleet.reach(() => leader.runs.length > 0);
    const waitedMs = leader.runs[0].atMs - drainMs - announcedMs;
    ok(waitedMs <= waitMsMax + MARGIN_MS, `the leader waited for ${waitedMs} ms`);
    ok(extendedMs - announcedMs <= MARGIN_MS, "the other member's extension waited too");
  });
}

Deno.test("A member that never answers an earlier renewal still gets the extension at once", async () => {
  const { fleet, leader } = await startFleet();
  let lostMs;
  let extendedMs;
  interceptRenewals(leader, ({ to, isExtended, send }) => {
    if (to === "h0" && !isExtended) return lostMs ??= leader.clock.nowMs();
    if (to === "h0") extendedMs ??= leader.clock.nowMs();
    send();
  });
  (await fleet.plan(leader, "v1")).start();
  await fleet.reach(() => leader.runs.length > 0);
  // An extension that is sent at the end of the wait may not arrive before the leader exits.
  ok(extendedMs - lostMs <= MARGIN_MS, `it was sent after ${extendedMs - lostMs} ms`);
});
