/** Empty values in configuration files that change nothing. */
import { deepEqual } from "../../../support/assert.ts";
import { checkFiles } from "../../../../lib/daemon/validate/config_faults.ts";
import { FakePlatform } from "../../../support/fakes/platform.ts";

async function withoutEffect(files: Record<string, string>): Promise<string[]> {
  const { findings } = await checkFiles(Object.keys(files), new FakePlatform({ files }));
  return findings.flatMap(({ file, key, text, isWarning }) =>
    isWarning && text.startsWith("has no effect") ? [`${file} ${key} ${text}`] : []
  );
}

Deno.test("serf validate warns of empty values that do not override an earlier file", async () => {
  const set = '{"leave_on_terminate":true,"tags":{"a":"b"},\n"event_handlers":["x"],"retry_interval":"5s"}';
  const empty = '{"leave_on_terminate":false,"tags":{},"event_handlers":[],"retry_interval":"0s"}';
  const text = "has no effect, because an empty value cannot override an earlier one. Change";
  deepEqual((await withoutEffect({ "/1.json": set, "/2.json": empty })).sort(), [
    `/2.json event_handlers ${text} /1.json:2`,
    `/2.json leave_on_terminate ${text} /1.json:1`,
    `/2.json retry_interval ${text} /1.json:2`,
    `/2.json tags ${text} /1.json:1`,
  ]);
  deepEqual(await withoutEffect({ "/2.json": empty.replace('"0s"', '"1s"'), "/1.json": set }), []);
});

Deno.test("serf validate warns of a zero that only selects the default, but not of options that can be turned off", async () => {
  deepEqual(
    await withoutEffect({ "/c": '{"reconnect_timeout":"0s","retry_max_attempts":0,"log_level":""}' }),
    [
      "/c reconnect_timeout has no effect: 0 selects the default of 24h0m0s",
    ],
  );
  const verify = (value: boolean) => `{"encrypt_verify_incoming":${value}}`;
  deepEqual(await withoutEffect({ "/1.serf": verify(true), "/2.serf": verify(false) }), []);
});
