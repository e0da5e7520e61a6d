import { Address, parseIp } from "../../../../lib/base/address.ts";
import { Departures } from "../../../../lib/serf/members/departures.ts";
import { MemberStatus } from "../../../../lib/serf/members/member.ts";
import { equal } from "../../../support/assert.ts";
import { makeNode } from "../../../support/fakes/serf.ts";
import { makeEngine } from "../../../support/fakes/serf_parts.ts";

const at = (last: number) => Address.fromBytes(parseIp(`10.0.0.${last}`), 7946);
const ALIAS = at(99);

/** The local node `me` and the members `a` and `b`. */
function fixture() {
  const { table } = makeEngine();
  const departures = new Departures(table, "me");
  const add = (name: string, last: number) => {
    departures.onAlive(table.add({ ...makeNode(name), address: at(last) }, MemberStatus.alive, 0n));
  };
  ["me", "a", "b"].forEach(add);
  const go = (name: string, status: "left" | "failed") =>
    departures.onGone(table.setStatus(table.get(name), MemberStatus[status]), status === "left");
  return { departures, add, go };
}

Deno.test("Departures: a late report of a leave doesn't block the successor at that address", () => {
  const { departures, add, go } = fixture();
  add("successor", 1);
  go("a", "left");
  equal(departures.at(at(1)), undefined);
  go("successor", "failed");
  equal(departures.at(at(1)), undefined);
});

Deno.test("Departures: an address that is not advertised belongs to the only member that answered there", () => {
  const { departures, go } = fixture();
  departures.onAnswered(ALIAS, "a");
  go("a", "left");
  equal(departures.at(ALIAS).name, "a");
  departures.onAlive({ name: "a", address: at(7) });
  equal(departures.at(ALIAS), undefined);
});

Deno.test("Departures: a load balancer stays in use", () => {
  const shared = fixture();
  for (const name of ["a", "b", "a"]) shared.departures.onAnswered(ALIAS, name);
  shared.go("a", "left");
  equal(shared.departures.at(ALIAS), undefined);

  const cutOff = fixture();
  cutOff.departures.onAnswered(ALIAS, "a");
  cutOff.go("a", "left");
  cutOff.go("b", "failed");
  equal(cutOff.departures.at(ALIAS), undefined);
});

Deno.test("Departures: a failure releases an unadvertised address, even with peers and after a later leave", () => {
  const { departures, add, go } = fixture();
  add("c", 3);
  add("d", 4);
  departures.onAnswered(ALIAS, "a");
  go("a", "left");
  go("b", "failed");
  equal(departures.at(ALIAS), undefined);
  go("c", "left");
  equal(departures.at(ALIAS), undefined);
  equal(departures.at(at(1)).name, "a");
});
