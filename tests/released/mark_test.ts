import { withAgents } from "../lab/agents.ts";
import { checkMarkBesideOlder } from "../support/mark_beside_older.ts";
import { testReleased, UNMARKED_COMMIT } from "./released.ts";

testReleased(
  "members know who is modern, through an agent without the extension level, a rollback and an upgrade",
  ({ ours, theirs }) => withAgents((start) => checkMarkBesideOlder(ours, theirs, start)),
  UNMARKED_COMMIT,
);
