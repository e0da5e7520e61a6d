import { deepEqual } from "../../../support/assert.ts";
import { forceLeave } from "../../../../lib/serf/intents/force_leaver.ts";
import { partsFixture } from "../../../support/fakes/serf_parts.ts";

Deno.test("force-leave -prune refuses a member that answers a ping; for the local node it succeeds, and changes nothing", () => {
  const f = partsFixture(["a"]);
  f.memberlist.pinger.ping = (_member, _options, done) => done(undefined);
  const errors: (string | undefined)[] = [];
  for (const name of ["a", "me"]) {
    forceLeave(f.engine, f.intents, name, true, (error) => errors.push(error?.message));
  }
  deepEqual(errors, [
    "member 'a' is alive and answered a ping; stop its agent before you prune it",
    undefined,
  ]);
  deepEqual(f.view(), { me: "alive", a: "alive" });
});
