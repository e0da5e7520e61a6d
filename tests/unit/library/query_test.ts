/** A query with a regular expression is sent only after the check of that expression. */
import { deepEqual, equal, rejects } from "../../support/assert.ts";
import { loadRe2 } from "../../../lib/support/regex/re2_engine.ts";
import { startMember } from "../../../lib/library/member.ts";
import { FakePlatform, inTime } from "../../support/fakes/platform.ts";

async function pair() {
  await loadRe2();
  const platform = new FakePlatform();
  const a = await inTime(platform, startMember({ name: "a", bind: "10.0.0.1" }, platform));
  const options = { name: "b", bind: "10.0.0.2", join: ["10.0.0.1"], tags: { role: "web" } };
  const b = await inTime(platform, startMember(options, platform));
  b.answer("deploy", ({ text }) => text);
  return { platform, a };
}

Deno.test("Member: a refused query is not sent, because HashiCorp's agents would run it", async () => {
  const { platform, a } = await pair();
  const { network } = platform;
  const transmit = network.transmit.bind(network);
  let sent = "";
  network.transmit = (from, to, bytes, heldMs) => {
    sent += new TextDecoder().decode(bytes);
    transmit(from, to, bytes, heldMs);
  };
  const ask = (payload: string, role: string) =>
    inTime(platform, a.query("deploy", payload, { nodes: ["b"], tags: { role } }).next());
  await rejects(ask("refused", "web|a{900}"), /use fewer repetitions/);
  await ask("accepted", "web|a{9}");
  deepEqual([sent.includes("refused"), sent.includes("accepted")], [false, true]);
});

Deno.test("Member: a query whose filter is still being validated keeps a copy of its payload, and ends if the member closes", async () => {
  const { platform, a } = await pair();
  const payload = new TextEncoder().encode("v1");
  const options = { tags: { role: "^web$" } };
  const answers = a.query("deploy", payload, options);
  payload.fill(0);
  equal((await inTime(platform, answers.next())).value?.text, "v1");
  const late = a.query("deploy", "v2", options);
  a.close();
  deepEqual(await inTime(platform, late.next()), { done: true, value: undefined });
});
