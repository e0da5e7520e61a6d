import { deepEqual, equal } from "../../support/assert.ts";
import { zoneFile } from "../../support/zone_file.ts";
import { pointInTime } from "../../../lib/agent/history/point_in_time.ts";
import { localTimeText, useTimeZone } from "../../../lib/support/local_time.ts";

const HOUR_MS = 3_600_000;

Deno.test("local times follow the zone of useTimeZone(), also where the clocks skip or repeat an hour", () => {
  const [begin, end] = [Date.parse("2040-03-25T01:00Z"), Date.parse("2040-10-28T01:00Z")];
  useTimeZone((wallMs) => wallMs >= begin && wallMs < end ? 2 * HOUR_MS : HOUR_MS);
  try {
    const read = (text: string) =>
      new Date(pointInTime(text, end + 22.5 * HOUR_MS)).toISOString().slice(5, 16);
    equal(localTimeText(begin - 1), "2040-03-25T01:59:59.999");
    equal(localTimeText(begin), "2040-03-25T03:00:00.000");
    equal(read("2040-03-25 02:30"), "03-25T01:30");
    equal(read("2040-03-25 03:00"), "03-25T01:00");
    equal(read("2040-10-28 02:30"), "10-28T00:30");
    equal(read("2040-10-28 03:00"), "10-28T02:00");
    equal(read("today"), "10-28T23:00");
    equal(read("yesterday"), "10-27T22:00");
  } finally {
    useTimeZone(undefined);
  }
});

Deno.test({
  name: "hostTimeZone() applies the rule in a file's footer after its last transition",
  ignore: Deno.build.os !== "linux",
  async fn() {
    const path = await Deno.makeTempFile();
    await Deno.writeFile(path, zoneFile("AEST-10AEDT,M10.1.0,M4.1.0/3"));
    const module = new URL("../../../lib/platform/process/time_zone.ts", import.meta.url);
    const script = `import { hostTimeZone } from "${module}";
      console.log(JSON.stringify(Deno.args.map((time) => hostTimeZone(Date.parse(time)) / ${HOUR_MS})));`;
    const times = ["2040-03-31T15:59:59.999Z", "2040-03-31T16:00Z", "2100-01-01T00:00Z", "never"];
    // A child process, because the C library reads the zone once for the whole process.
    const { stdout } = await new Deno.Command(Deno.execPath(), {
      args: ["eval", "--no-lock", script, ...times],
      env: { TZ: `:${path}` },
    }).output();
    await Deno.remove(path);
    deepEqual(JSON.parse(new TextDecoder().decode(stdout)), [11, 10, 11, null]);
  },
});
