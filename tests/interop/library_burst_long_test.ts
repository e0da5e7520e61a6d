/** A library member sends many queries to HashiCorp's agent. */
import { testBoth } from "../lab/binaries.ts";
import { besideStandardAgent, checkBurst } from "../support/library_beside_standard.ts";

testBoth(
  "a burst of queries loses nothing beside HashiCorp's agent",
  (_, theirs) => besideStandardAgent(theirs, checkBurst),
);
