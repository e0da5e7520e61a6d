import { equal, rejects } from "../../support/assert.ts";
import { Member } from "../../../lib/library/member.ts";

Deno.test("Member: a program can start a member again as soon as the old one is closed", async () => {
  const first = await Member.start({ name: "a", bind: "127.0.0.1:0" });
  first.close();
  const again = await Member.start({ name: "a", bind: `127.0.0.1:${first.port}` });
  equal(again.port, first.port);
  again.close();
});

Deno.test("Member: without Deno's permission for the network, the error names the flag", {
  permissions: { read: true },
}, async () => {
  await rejects(Member.start({ name: "a", bind: "127.0.0.1:0" }), /^Error: bind: .*--allow-net/);
});
