import { equal } from "../../../support/assert.ts";
import { sharedVersions } from "../../../../lib/memberlist/messages/messages.ts";
import { NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { PushPullMessage } from "../../../../lib/memberlist/messages/push_pull_messages.ts";
import { findIncompatibility, isCompatible } from "../../../../lib/memberlist/membership/version_check.ts";
import { pushPull, SERF_VSN } from "../../../support/fakes/memberlist.ts";

const LOCAL = sharedVersions(SERF_VSN);
const remote = (name: string, vsn: number[], state: number = NodeStatus.alive) => ({
  name,
  vsn: Uint8Array.from(vsn),
  state,
});

function check(...nodes: ReturnType<typeof remote>[]): string | undefined {
  return findIncompatibility(new PushPullMessage(pushPull(nodes)), { name: "me", versions: LOCAL });
}

Deno.test("isCompatible() accepts agents of all Serf protocols (C.9)", () => {
  for (const current of [2, 3, 4, 5]) {
    for (const own of [2, 3, 4, 5]) {
      const local = sharedVersions(Uint8Array.of(1, 5, 2, 2, 5, own));
      equal(isCompatible(Uint8Array.of(1, 5, 2, 2, 5, current), local), true);
    }
  }
  equal(isCompatible(Uint8Array.of(...SERF_VSN, 9), LOCAL), true);
  equal(isCompatible(Uint8Array.of(2, 2, 2, 5, 5, 5), LOCAL), true, "both ends of a range are included");
});

Deno.test("isCompatible() refuses invalid versions, and versions that one of the two nodes does not support", () => {
  const refused = {
    missing: [],
    zero: [0, 0, 0, 0, 0, 0],
    "minimum 0": [0, 5, 2, 2, 5, 5],
    "minimum above maximum": [5, 1, 2, 2, 5, 5],
    "current version outside its own range": [1, 5, 2, 2, 4, 5],
    "range without the local version": [5, 5, 5, 2, 5, 5],
    "range without the local Serf protocol": [1, 5, 2, 2, 4, 4],
    "version that the local node does not support": [1, 9, 6, 2, 5, 5],
    "Serf protocol that the local node does not support": [1, 5, 2, 2, 9, 6],
    "Serf protocol that is too old for the local node": [1, 5, 2, 1, 5, 1],
  };
  for (const [what, vsn] of Object.entries(refused)) {
    equal(isCompatible(Uint8Array.from(vsn), LOCAL), false, what);
  }
});

Deno.test("findIncompatibility() reports a push/pull if all its alive nodes are incompatible", () => {
  const strange = remote("new", [1, 5, 2, 4, 9, 8]);
  const gone = remote("gone", [...SERF_VSN], NodeStatus.dead);
  equal(check(strange, gone), "Node 'new' has incompatible protocol versions (1 5 2 4 9 8)");
  equal(check(strange, remote("good", [...SERF_VSN])), undefined);
  equal(
    check(strange, remote("me", [...SERF_VSN])),
    "Node 'new' has incompatible protocol versions (1 5 2 4 9 8)",
    "the local node in the table of the other member is no reason to join",
  );
  equal(check(), undefined);
});

Deno.test("findIncompatibility() finds a compatible node anywhere in the list, even after the local node", () => {
  const nodes = ["me", "good", "new"].map((name) =>
    remote(name, name === "new" ? [1, 5, 2, 4, 9, 8] : [...SERF_VSN])
  );
  for (const order of [[0, 1, 2], [0, 2, 1], [2, 0, 1]]) {
    equal(check(...order.map((i) => nodes[i]!)), undefined);
  }
});
