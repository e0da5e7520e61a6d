import { testBoth } from "../lab/binaries.ts";
import { besideOlderAgent, checkBurst } from "../support/library_beside_older.ts";
import { testReleased, UNMARKED_COMMIT } from "./released.ts";

testBoth(
  "a burst of queries loses nothing beside HashiCorp's agent",
  (_, theirs) => besideOlderAgent(theirs, checkBurst),
);

testReleased(
  "a burst of queries loses nothing beside an agent of 1.1.0",
  ({ theirs }) => besideOlderAgent(theirs, checkBurst),
  UNMARKED_COMMIT,
);
