import { withAgents } from "../lab/agents.ts";
import { checkMarkBesideOlder } from "../support/mark_beside_older.ts";
import { testReleased, UNMARKED_COMMIT } from "./released.ts";

testReleased(
  "members detect who supports direct queries via an older agent, even after a downgrade and an upgrade",
  ({ ours, theirs }) => withAgents((start) => checkMarkBesideOlder(ours, theirs, start)),
  UNMARKED_COMMIT,
);
