import { mock } from "node:test";
import { AddressWriter, hashOf, viewOf } from "../../../lib/ui/address.ts";
import { deepEqual, equal } from "../../support/assert.ts";

Deno.test("a view can be restored from its URL", () => {
  for (
    const view of [
      { member: "", status: "", search: "" },
      { member: "rack/7 & \u00e4#", status: "failed", search: 'site="New York" role=web' },
    ]
  ) deepEqual(viewOf(hashOf(view)), view);
  equal(hashOf({ member: "", status: "", search: "" }), "");
  equal(hashOf({ member: "web-3", status: "failed", search: "" }), "#member=web-3&status=failed");
});

Deno.test("a URL with unknown fields or an invalid status shows everything", () => {
  deepEqual(viewOf("#status=constructor&x=1&%ff"), { member: "", status: "", search: "" });
});

Deno.test("holding down an arrow key updates the URL only twice, because browsers limit the rate of updates", () => {
  const changes: string[] = [];
  const note = (method: string) => (_data: unknown, _unused: string, url: string) =>
    changes.push(`${method} ${url}`);
  Object.assign(globalThis, { history: { pushState: note("push"), replaceState: note("replace") } });
  mock.timers.enable({ apis: ["setTimeout", "Date"] });
  try {
    const writer = new AddressWriter();
    for (let index = 0; index < 300; index++) {
      writer.write({ member: `web-${index}`, status: "", search: "" });
    }
    mock.timers.tick(499);
    deepEqual(changes, ["push #member=web-0"]);
    mock.timers.tick(1);
    deepEqual(changes, ["push #member=web-0", "replace #member=web-299"]);
    writer.onMoved();
    writer.write({ member: "web-7", status: "", search: "" });
    equal(changes.at(-1), "push #member=web-7");
  } finally {
    mock.timers.reset();
    Reflect.deleteProperty(globalThis, "history");
  }
});
