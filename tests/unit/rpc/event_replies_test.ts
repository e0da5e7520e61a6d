import { deepEqual, equal } from "../../support/assert.ts";
import { EventReplies } from "../../../lib/rpc/event_replies.ts";

Deno.test("EventReplies: replies keep the order of the requests, and those that are ready share a write", async () => {
  const writes: string[] = [];
  const sends: (() => void)[] = [];
  const replies = new EventReplies((batch) =>
    writes.push(batch.map(({ seq, error }) => `${seq}${error}`).join())
  );
  replies.add(1, (done) => done());
  replies.add(2, (done) => sends.push(done));
  replies.add(3, () => {
    throw new Error(" too long");
  });
  replies.add(4, (done) => sends.push(done));
  await Promise.resolve();
  deepEqual(writes, ["1"]);
  for (const done of sends) done();
  await replies.idle;
  deepEqual(writes, ["1", "2,3 too long,4"]);
  equal(replies.idle, undefined);
});
