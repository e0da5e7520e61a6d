/** Two handlers with the same program have the same two names in reports, in the history and among the dropped runs. */
import { parseEventHandler } from "../../../lib/agent/config/handler_spec.ts";
import { EventHandlers } from "../../../lib/handlers/event_handlers.ts";
import { deepEqual } from "../../support/assert.ts";
import { FakePlatform, settle } from "../../support/fakes/platform.ts";
import { FakeCluster } from "./fake_cluster.ts";
import { userEvent } from "./handler_events.ts";

Deno.test("a handler has the same name in reports, failures and dropped runs, even after a reload removes it", async () => {
  const platform = new FakePlatform();
  const logger = { enabled: () => false, log: () => {} };
  const configured = ["user:good=sh good", "user:bad=sh bad"].map(parseEventHandler);
  const handlers = new EventHandlers(configured, new FakeCluster("me"), platform, logger);
  const failed: string[] = [];
  const dropped: string[] = [];
  handlers.onFailure = (command) => failed.push(command);
  handlers.dropped.onDropped = ({ command }) => dropped.push(command);
  const fail = async () => {
    platform.scripts[0]!.end("exit status 1");
    await settle();
  };
  for (const lTime of [1, 2, 3]) handlers.onEvent(userEvent("bad", "", lTime));
  await fail();
  deepEqual([failed, handlers.reports().map(({ command }) => command)], [["sh #2"], ["sh #2"]]);

  handlers.replace(configured.slice(0, 1));
  await fail();
  deepEqual([failed, dropped], [["sh #2", "sh #2"], ["sh #2"]]);
});
