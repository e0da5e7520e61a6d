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

Deno.test("text handlers run for member events in the order of delivery, and then of the configuration", async () => {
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

Deno.test("a text handler that hangs at a member event delays no user event, query or object of other commands", () => {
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

Deno.test("an object that hangs at a member event delays no text handler", () => {
  const fixture = new Fixture({ command: "object" }, "text");
  fixture.handlers.onEvent(JOIN);
  deepEqual(fixture.running, ["object", "text"]);
});

Deno.test("a command that is busy with a user event or a query holds up no other, and then takes the next turn", async () => {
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

Deno.test("after a reload, text handlers wait for the run of a removed one, and not for its dropped runs", async () => {
  const fixture = new Fixture("old", "kept");
  for (const event of [JOIN, LEAVE]) fixture.handlers.onEvent(event);
  fixture.handlers.replace(["new", "kept"].map(parseEventHandler));
  fixture.handlers.onEvent(JOIN);
  deepEqual(await endAll(fixture), [
    "old member-join",
    "kept member-join",
    "kept member-leave",
    "new member-join",
    "kept member-join",
  ]);
});

Deno.test("a reload that turns a waiting text handler into an object starts it", () => {
  const fixture = new Fixture("hangs", "waits");
  fixture.handlers.onEvent(JOIN);
  equal(fixture.running.length, 1);
  fixture.handlers.replace(["hangs", { command: "waits" }].map(parseEventHandler));
  deepEqual(fixture.running, ["hangs", "waits"]);
});

Deno.test("a user event starts when the member event before it is dropped for lack of memory", () => {
  const fixture = new Fixture("member-leave=hangs", "member-join,user=waits");
  const large = { ...JOIN, members: Array(65_533).fill(member("new")) };
  for (const event of [LEAVE, large]) fixture.handlers.onEvent(event);
  deepEqual(fixture.running, ["hangs"]);
  fixture.handlers.onEvent(userEvent("e"));
  deepEqual(fixture.running, ["hangs", "waits"]);
  equal(named(fixture, "waits").env["SERF_EVENT"], "user");
});

Deno.test("no text handler gets its turn after the agent has begun to end", async () => {
  const fixture = new Fixture("first", "second");
  fixture.handlers.onEvent(JOIN);
  fixture.handlers.close();
  deepEqual(await endAll(fixture), ["first member-join"]);
});
