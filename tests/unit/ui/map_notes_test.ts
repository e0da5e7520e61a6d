import { emptyMapText, measuredText } from "../../../lib/ui/map_notes.ts";
import { equal, match } from "../../support/assert.ts";

const peers = (...times: (number | undefined)[]) => times.map((roundTripMs) => ({ roundTripMs }));

Deno.test("the map gives the range of ping times, and counts only the members that have answered", () => {
  equal(
    measuredText(peers(12, undefined, 0.4, 3)),
    "Pings from this agent to 3 members took 0.40 ms to 12 ms.",
  );
  equal(measuredText(peers(3)), "Pings from this agent to 1 member took 3.0 ms.");
  equal(measuredText(peers(undefined)), "");
});

Deno.test("an empty map says that it will appear only if the agent has peers and coordinates", () => {
  const coordinates = [{ name: "a", vec: [0], error: 1.5 }];
  match(emptyMapText(peers(1), coordinates), /^The map appears once/);
  match(emptyMapText([], coordinates), /needs at least two live members/);
  match(emptyMapText(peers(1), []), /needs network coordinates/);
});
