import { withAgents } from "../../lab/agents.ts";
import { checkMarkBesideOlder } from "../support/mark_beside_older.ts";
import { testReleased } from "./released.ts";

/** The last release without the mark. */
const UNMARKED_COMMIT = "783bbd45";

testReleased(
  "members know who is current, through an agent without the mark, a rollback and an upgrade",
  ({ ours, theirs }) => withAgents((start) => checkMarkBesideOlder(ours, theirs, start)),
  UNMARKED_COMMIT,
);
