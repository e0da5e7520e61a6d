/** Which message overrides which status. `i` is the message's incarnation and `j` the node's, as in the SWIM paper. */
import { equal } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { NodeState, NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { changeBy, type Claim } from "../../../../lib/memberlist/membership/precedence.ts";

/** Returns the change that a message with incarnation `i` causes for a node with incarnation 5. */
function change(claim: Claim, i: number, status: NodeStatus): string {
  const node = new NodeState("n", Address.fromHost("127.0.0.1", 7946), status, 0, { incarnation: 5 });
  return changeBy(claim, i, node);
}

Deno.test("changeBy(): alive overrides alive and suspect if i > j (SWIM section 4.2)", () => {
  for (const status of [NodeStatus.alive, NodeStatus.suspect]) {
    equal(change("alive", 6, status), "alive");
    equal(change("alive", 5, status), "none");
  }
});

Deno.test("changeBy(): suspect overrides alive if i >= j (SWIM section 4.2)", () => {
  equal(change("suspect", 6, NodeStatus.alive), "suspect");
  equal(change("suspect", 5, NodeStatus.alive), "suspect");
  equal(change("suspect", 4, NodeStatus.alive), "none");
});

Deno.test("changeBy(): dead and left override alive and suspect, but not with an old incarnation", () => {
  for (const claim of ["dead", "left"] as const) {
    for (const status of [NodeStatus.alive, NodeStatus.suspect]) {
      equal(change(claim, 5, status), claim);
      equal(change(claim, 4, status), "none");
    }
  }
});

Deno.test("changeBy(): only a newer alive message changes the status of a node that is dead or has left", () => {
  for (const status of [NodeStatus.dead, NodeStatus.left]) {
    for (const claim of ["suspect", "reportedDead", "dead"] as const) {
      equal(change(claim, 9, status), "none");
    }
    equal(change("left", 9, status), "raise");
    equal(change("alive", 5, status), "none");
    equal(change("alive", 6, status), "alive");
  }
});
