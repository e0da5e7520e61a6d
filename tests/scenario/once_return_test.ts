/** A member with a `once` handler returns, and gets the events that it missed. Each job must run exactly once. */
import { DEPLOY, NOTIFY } from "../lab/doctor/process_platform.ts";
import { deepEqual, equal, ok } from "../support/assert.ts";
import { SeededCluster } from "../support/old_address.ts";

const JOBS = Array.from({ length: 12 }, (_, index) => `job${index + 10}`);
const HANDLER = { command: NOTIFY, events: ["user:backup"], tags: { role: "db" }, once: true };

/** Forms a cluster in which the named hosts have the handler's tag. */
async function form(size: number, tagged: string[], options = {}) {
  const handler = { ...HANDLER, ...options };
  const site = await SeededCluster.form(size, ({ host }) => ({ retry_join: [host] }), {
    event_handlers: [handler],
  });
  for (const host of site.members.filter(({ name }) => tagged.includes(name))) {
    host.configure({ tags: { role: "db" } }, "tags.json");
    site.restart(host);
  }
  await site.pass(20_000);
  const send = async () => {
    for (const job of JOBS) site.seedHost.agent.userEvent("backup", new TextEncoder().encode(job), false);
    await site.pass(3_000);
  };
  const ran = () => site.members.flatMap(({ notified }) => [...notified]).sort();
  return { site, send, ran };
}

const ABSENCES = {
  "a leave": [(site, host) => site.leave(host), (site, host) => site.start(host)],
  "a crash": [(site, host) => site.fail(host), (site, host) => site.start(host)],
  "a partition": [(site, host) => (site.unplug(host), site.pass(40_000)), (site, host) => site.plugIn(host)],
};

for (const [absence, [go, comeBack]] of Object.entries(ABSENCES)) {
  for (const tagged of [["n1"], ["n0", "n1"], ["n1", "n2", "n3"]]) {
    Deno.test(`once: after ${absence}, each job has run once among ${tagged}`, async () => {
      const { site, send, ran } = await form(4, tagged);
      await go(site, site.others[0]);
      await send();
      comeBack(site, site.others[0]);
      await site.pass(60_000);
      deepEqual(ran(), JOBS);
    });
  }
}

Deno.test("once: a returning member runs the jobs that were sent before its failure was noticed", async () => {
  const { site, send, ran } = await form(3, ["n1", "n2"]);
  site.cutPower(site.others[0]);
  await send();
  ok(ran().length < JOBS.length);
  await site.pass(40_000);
  site.plugIn(site.others[0]);
  site.start(site.others[0]);
  await site.pass(60_000);
  deepEqual(ran(), JOBS);
});

Deno.test("once: the substitute remembers its jobs across its own restart", async () => {
  const { site, send, ran } = await form(3, ["n1", "n2"]);
  const [away, substitute] = site.others;
  await site.leave(away);
  await send();
  site.restart(substitute);
  await site.pass(10_000);
  site.start(away);
  await site.pass(60_000);
  deepEqual(ran(), JOBS);
});

Deno.test("once: skipped jobs stay skipped if the agent restarts while an earlier job is running", async () => {
  const { site, send, ran } = await form(3, ["n1", "n2"]);
  const [away, substitute] = site.others;
  away.notifyEnd = "never";
  for (const job of JOBS) {
    site.seedHost.agent.userEvent("backup", new TextEncoder().encode(`early ${job}`), false);
  }
  await site.pass(3_000);
  await site.leave(away);
  await send();
  site.start(away);
  await site.pass(60_000);
  ok(away.log.includes("Skipping"));
  ok(away.agent.handlers.runningCount > 0);
  away.notifyEnd = substitute.notifyEnd;
  site.restart(away);
  await site.pass(60_000);
  deepEqual(ran().filter((job) => JOBS.includes(job)), JOBS);
});

// DEPLOY serves as a script that can fail or hang.
for (const option of ["only_if", "prepare"]) {
  for (const [outcome, deployEnd] of [["fails", "failed"], ["has not ended", "never"]]) {
    Deno.test(`once: a returning member runs the jobs for which the substitute's ${option} ${outcome}`, async () => {
      const { site, send, ran } = await form(3, ["n1", "n2"], { [option]: DEPLOY });
      const [away, substitute] = site.others;
      substitute.deployEnd = deployEnd;
      await site.leave(away);
      await send();
      await site.pass(20_000);
      site.start(away);
      await site.pass(60_000);
      ok(ran().length > 0);
      equal(away.log.includes("Skipping"), false);
    });
  }
}

Deno.test("once: a returning member skips the jobs that passed the substitute's only_if", async () => {
  const { site, send, ran } = await form(3, ["n1", "n2"], { only_if: "true" });
  await site.leave(site.others[0]);
  await send();
  await site.pass(30_000);
  site.start(site.others[0]);
  await site.pass(60_000);
  deepEqual(ran(), JOBS);
});

for (const fate of ["queued", "queued across a restart", "dropped"]) {
  Deno.test(`once: a returning member ${fate === "dropped" ? "runs" : "skips"} the jobs that the substitute has ${fate}`, async () => {
    const { site, send, ran } = await form(3, ["n1", "n2"]);
    const [away, substitute] = site.others;
    substitute.notifyEnd = "never";
    await site.leave(away);
    await send();
    if (fate === "dropped") substitute.agent.handlers.replace([]);
    else if (fate !== "queued") site.restart(substitute);
    await site.pass(10_000);
    site.start(away);
    await site.pass(60_000);
    equal(away.notified.size > 0, fate === "dropped");
    deepEqual(ran(), [...new Set(ran())]);
  });
}

Deno.test("once: a job that one handler ran does not count for another that declined it", async () => {
  const { site, send, ran } = await form(3, ["n1", "n2"]);
  const [away, substitute] = site.others;
  for (const host of site.others) {
    host.configure({ event_handlers: [{ ...HANDLER, only_if: DEPLOY }, { ...HANDLER, command: "true" }] });
    site.restart(host);
  }
  await site.pass(20_000);
  substitute.deployEnd = "failed";
  await site.leave(away);
  await send();
  site.start(away);
  await site.pass(60_000);
  ok(ran().length > 0);
  equal(away.log.match(/Skipping/g).length, ran().length);
});

Deno.test("once: a returning member's other handlers get every event", async () => {
  const { site, send } = await form(3, ["n1", "n2"], { once: false });
  await site.leave(site.others[0]);
  await send();
  site.start(site.others[0]);
  await site.pass(60_000);
  deepEqual([...site.others[0].notified], JOBS);
});
