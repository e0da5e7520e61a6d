/** Deployment records work in both directions with 1.8.0. The simulated hosts run that release's own code. */
import { RELEASES } from "../../scripts/check/released.ts";
import { LEADER, PROBE_MS } from "../lab/rollouts/sequences/fleet_spec.ts";
import { loadOldExecutable } from "../lab/rollouts/world/old_executable.ts";
import { testRow } from "../scenario/rollouts/rows.ts";
import { equal } from "../support/assert.ts";

const OLD = await loadOldExecutable(RELEASES["1.8.0"]);

/** Both versions get these right. */
const COMMON_ROWS = [
  "a b | v2 K app=2 @a; v2 K app=2 @b; v2 S R K app=2; v3 R A K app=3; rb | v2(2,e1) v2(2,e1), retained v2, exit 0",
  "a b | v2 R K app=2; rb; v3 R K env=e2; rb | v1(1,e1) v1(1,e1), retained v1, exit 0",
  "a b | v2 R K app=2 fail=b; v3 R K app=3; rb | v3(3,e1) v3(3,e1), retained v3, exit 1",
  "a b | v1 K env=stage @a; v2 K app=2 @a; down b; v3 R K app=3 | v2(2,stage), retained v1, exit 1",
  "a b c | v2 R K app=2; sick c; rb; fix c; v3 R app=3 env=e1; rb v1 | v1(1,e1) v1(1,e1) v1(1,e1), retained v1, exit 0",
];
/** These need the current version to lead the last command. */
const NEW_ROWS = [
  "a b | down b; v2 K app=2 @a; v2 S R K app=2 | v2(2,e1), retained v2, exit 0",
  "a b c | v2 K app=2 @a,c; v2 K app=2 @b; v2 S R K app=2; down c; v3 R A K app=3 | v3(3,e1) v3(3,e1), retained v3, exit 0",
  "a b c | v2 R A K app=2; full a; rb; rb max=1 | v1(1,e1) v1(1,e1) v1(1,e1), retained v1, exit 1",
  "a b | v1 R A K env=e2; v2 R A K app=2; rb v1 | v1(1,e2) v1(1,e2), retained v1, exit 0",
];
/** This one also needs a member that has recorded the promotion. */
const PROMOTION_ROW =
  "a b c | down c; v2 K app=2 @a,b; v2 S R; up c; v3 R app=3 env=e1; down c; rb | v2(2,e1) v2(2,e1), retained v2, exit 0";
/** 1.8.0 does not record where kept files came from, and the previous release is not always their source. */
const UNKNOWN_BASE_ROWS = [
  "a b | v1 K env=stage @a; v2 A app=2 env=e1 fail=a; v3 K app=3 @a; down b; v4 R K app=4 | v3(3,stage), retained v1, exit 1",
  "a b | v1 K env=stage @a; v2 app=2 env=e1; rb; v3 K app=3 @a; down b; v4 R K app=4 | v3(3,stage), retained v1, exit 1",
  "a b | v1 K env=stage @a; v2 app=2 env=e1 nobuild; v3 K app=3 @a; down b; v4 R K app=4 | v3(3,stage), retained v1, exit 1",
  "a b | v1 K env=stage @a; rb; v3 K app=3 @a; down b; v4 R K app=4 | v4(4,e1), retained v4, exit 0",
];

const GROUPS = {
  "no host": () => false,
  "all hosts": () => true,
  "the leader": ({ name }) => name === LEADER,
  "the targets": ({ name }) => name !== LEADER,
};

/** Which hosts run 1.8.0 at the start, and which run it for the last command. */
const MIXES = [
  ["the leader", "the leader", COMMON_ROWS],
  ["no host", "all hosts", COMMON_ROWS],
  ["all hosts", "no host", [...COMMON_ROWS, ...NEW_ROWS, ...UNKNOWN_BASE_ROWS]],
  ["the targets", "the targets", [...COMMON_ROWS, ...NEW_ROWS, PROMOTION_ROW]],
  ["the leader", "no host", [PROMOTION_ROW]],
];

for (const [first, last, rows] of MIXES) {
  const variant = {
    title: `released: with 1.8.0 on ${first}, and finally on ${last}, `,
    beforeStart({ world }) {
      for (const host of world.hosts.filter(GROUPS[first])) host.installOld(OLD);
    },
    async beforeLastCommand({ world }) {
      for (const host of world.hosts.filter((each) => GROUPS[first](each) !== GROUPS[last](each))) {
        void (GROUPS[last](host) ? host.downgrade(OLD) : host.upgrade());
        await world.pass(PROBE_MS);
        if (host.isUp) equal(host.agent.isOld, GROUPS[last](host));
      }
    },
  };
  for (const row of rows) testRow(row.replace(" | ", " | v1 R app=1 env=e1; "), variant);
}
