/** What the first stream of a member with a snapshot says about the messages that its earlier run has not read. */
import { deepEqual, equal } from "../../support/assert.ts";
import { type Member, startMember } from "../../../lib/library/member.ts";
import { SimDisk } from "../../../lib/sim/sim_storage.ts";
import { FakePlatform, inTime, pass } from "../../support/fakes/platform.ts";

/** Starts the member `a`, and reads the first event of its first stream. */
async function start(platform: FakePlatform) {
  const member = await inTime(
    platform,
    startMember({ name: "a", bind: "10.0.0.1", snapshot: "/a" }, platform),
  );
  const events = member.events();
  const { value } = await events.next();
  equal(value.type, "members");
  return { platform, member, events, afterGap: value.afterGap as boolean };
}

type Run = Awaited<ReturnType<typeof start>>;

async function close(platform: FakePlatform, member: Member): Promise<void> {
  member.close();
  await inTime(platform, member.closed);
}

async function receive({ platform, member }: Run): Promise<void> {
  await member.emit("message");
  await pass(platform, 100);
}

const ENDS: Record<string, [afterGap: boolean, beforeClose: (run: Run) => Promise<unknown>]> = {
  "a message was unread at close()": [true, receive],
  "a message was unread at leave()": [true, async (run) => {
    await receive(run);
    await inTime(run.platform, run.member.leave());
  }],
  "a message was unread when the program left its loop": [true, async (run) => {
    await receive(run);
    await run.events.return!();
  }],
  "a message arrived after the loop ended": [true, async (run) => {
    await run.events.return!();
    await receive(run);
  }],
  "the stream is empty, but a burst is not yet delivered": [true, async ({ member, events }) => {
    // The pace lets 128 messages pass at once.
    for (let i = 0; i < 200; i++) await member.emit("burst");
    for (let i = 0; i < 128; i++) await events.next();
  }],
  "every message was read before close()": [false, async (run) => {
    await receive(run);
    await run.events.next();
  }],
  "every message was read and the loop ended before leave()": [false, async (run) => {
    await receive(run);
    await run.events.next();
    await run.events.return!();
    await inTime(run.platform, run.member.leave());
  }],
  "only a member update was unread": [
    false,
    ({ platform, member }) => inTime(platform, member.setTags({ role: "api" })),
  ],
  "a second loop was left early": [false, async (run) => {
    const second = run.member.events();
    await receive(run);
    await second.return!();
    await run.events.next();
  }],
};

for (const [name, [afterGap, beforeClose]] of Object.entries(ENDS)) {
  Deno.test(`Member: afterGap is ${afterGap} after a restart if ${name}`, async () => {
    const platform = new FakePlatform();
    const first = await start(platform);
    await beforeClose(first);
    await close(platform, first.member);
    const second = await start(platform);
    await close(platform, second.member);
    const third = await start(platform);
    deepEqual([first.afterGap, second.afterGap, third.afterGap], [false, afterGap, false]);
  });
}

Deno.test("Member: after a kill, afterGap stays true across restarts until the program has read it", async () => {
  const platform = new FakePlatform();
  await close(platform, (await start(platform)).member);
  await receive(await start(platform));
  const later = new FakePlatform();
  for (const [path, { content }] of platform.disks) {
    later.disks.set(path, Object.assign(new SimDisk(), { content }));
  }
  const idle = await inTime(later, startMember({ name: "a", bind: "10.0.0.1", snapshot: "/a" }, later));
  await close(later, idle);
  const { member, afterGap } = await start(later);
  deepEqual([afterGap, (await member.events().next()).value.afterGap], [true, false]);
});
