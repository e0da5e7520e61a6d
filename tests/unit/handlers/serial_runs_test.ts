/** Handlers that are written as text run one at a time for member events. */
import { deepEqual, equal } from "../../support/assert.ts";
import { parseEventHandler } from "../../../lib/agent/config/handler_spec.ts";
import { Fixture } from "./fixture.ts";
import { member, memberEvent, queryEvent, userEvent } from "./handler_events.ts";

const JOIN = memberEvent("member-join", member("new"));
const LEAVE = memberEvent("member-leave", member("old"));

/** Ends one run after the other. Fails if two run at once. @returns them as `SCRIPT EVENT`. */
async function endAll(fixture: Fixture): Promise<string[]> {
  const runs = [];
  while (fixture.running.length > 0) {
    runs.push(`${fixture.script.text} ${fixture.script.env["SERF_EVENT"]}`);
    await fixture.end(fixture.script, runs.length === 2 ? "exit status 1" : undefined);
  }
  return runs;
}

const named = (fixture: Fixture, text: string) =>
  fixture.platform.scripts.find((each) => each.text === text)!;

Deno.test("string handlers run for member events in delivery order, and for each event in configuration order", async () => {
  const fixture = new Fixture(
    "member-join=add",
    "all",
    "member-leave,member-failed=remove",
    "member-join=add",
  );
  for (const event of [LEAVE, JOIN, LEAVE]) fixture.handlers.onEvent(event);
  deepEqual(await endAll(fixture), [
    "all member-leave",
    "remove member-leave",
    "add member-join",
    "all member-join",
    "add member-join",
    "all member-leave",
    "remove member-leave",
  ]);
});

Deno.test("a string handler that hangs on a member event does not delay object handlers, or other commands' user events and queries", () => {
  const object = { command: "object", events: ["member-join"] };
  const fixture = new Fixture(
    "member-join=hangs",
    "member-join=waits",
    object,
    "user=a",
    "user=b",
    "query=c",
  );
  for (const event of [JOIN, userEvent("e"), queryEvent("q")]) fixture.handlers.onEvent(event);
  deepEqual(fixture.running, ["hangs", "object", "a", "b", "c"]);
});

Deno.test("an object handler that hangs on a member event does not delay string handlers", () => {
  const fixture = new Fixture({ command: "object" }, "text");
  fixture.handlers.onEvent(JOIN);
  deepEqual(fixture.running, ["object", "text"]);
});

Deno.test("a command that is busy with a user event or query lets others handle a member event first, and then runs next", async () => {
  for (const event of [userEvent("e"), queryEvent("q")]) {
    const fixture = new Fixture("busy", "member-join,member-leave=other");
    for (const each of [event, JOIN, LEAVE]) fixture.handlers.onEvent(each);
    deepEqual(fixture.running, ["busy", "other"]);
    await fixture.end(named(fixture, "busy"));
    deepEqual(await endAll(fixture), [
      "other member-join",
      "busy member-join",
      "busy member-leave",
      "other member-leave",
    ]);
  }
});

Deno.test("a command that waits for its turn keeps the order of its own events", async () => {
  const fixture = new Fixture("member-join=first", "all");
  for (const event of [JOIN, userEvent("e")]) fixture.handlers.onEvent(event);
  deepEqual(await endAll(fixture), ["first member-join", "all member-join", "all user"]);
});

Deno.test("after a reload, string handlers wait for a removed handler's current run, but not for its dropped runs", async () => {
  const fixture = new Fixture("old", "kept");
  for (const event of [JOIN, LEAVE]) fixture.handlers.onEvent(event);
  fixture.handlers.replace(["member-join=new", "kept"].map(parseEventHandler));
  fixture.handlers.onEvent(JOIN);
  deepEqual(await endAll(fixture), [
    "old member-join",
    "kept member-join",
    "kept member-leave",
    "new member-join",
    "kept member-join",
  ]);
});

Deno.test("a waiting string handler starts immediately if a reload turns it into an object handler", () => {
  const fixture = new Fixture("hangs", "waits");
  fixture.handlers.onEvent(JOIN);
  equal(fixture.running.length, 1);
  fixture.handlers.replace(["hangs", { command: "waits" }].map(parseEventHandler));
  deepEqual(fixture.running, ["hangs", "waits"]);
});

Deno.test("a queued user event runs once the member event ahead of it is dropped to save memory", () => {
  const fixture = new Fixture("member-leave=hangs", "member-join,user=waits");
  const large = { ...JOIN, members: Array(65_533).fill(member("new")) };
  for (const event of [LEAVE, large]) fixture.handlers.onEvent(event);
  deepEqual(fixture.running, ["hangs"]);
  fixture.handlers.onEvent(userEvent("e"));
  deepEqual(fixture.running, ["hangs", "waits"]);
  equal(named(fixture, "waits").env["SERF_EVENT"], "user");
});

Deno.test("no waiting string handler starts once the agent is shutting down", async () => {
  const fixture = new Fixture("first", "second");
  fixture.handlers.onEvent(JOIN);
  fixture.handlers.close();
  deepEqual(await endAll(fixture), ["first member-join"]);
});
