/** `serf history` of version 1.1.0 has no words for the kinds of incidents that were added later. */
import { commandAt, withAgents } from "../lab/agents.ts";
import { match, ok } from "../support/assert.ts";
import { testReleased, UNMARKED_COMMIT } from "./released.ts";

testReleased(
  "serf history from 1.1.0 gets no incident that it cannot display",
  ({ ours, theirs }) =>
    withAgents(async (start) => {
      const agent = await start({ binary: ours, name: "a", host: "127.0.50.41", args: ["-profile=local"] });
      await commandAt(ours, agent, "event", "deploy");
      match(await commandAt(ours, agent, "history"), /The user event `deploy` arrived\./);
      const told = await commandAt(theirs, agent, "history");
      ok(told.includes("The agent on a started.") && !told.includes("undefined"), told);
    }),
  UNMARKED_COMMIT,
);
