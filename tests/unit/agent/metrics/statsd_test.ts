import { deepEqual } from "../../../support/assert.ts";
import { statsd } from "../../../../lib/agent/metrics/metric_targets.ts";
import { FakePlatform, pass } from "../../../support/fakes/platform.ts";

Deno.test("statsd: the host name is resolved again every minute, because the server can move", async () => {
  const hosts: Record<string, string[]> = { stats: ["10.0.0.1", "10.0.0.2"] };
  const platform = new FakePlatform({ hosts });
  const received = ["10.0.0.1", "10.0.0.2", "10.0.0.3"].map((host) => {
    const lines: string[] = [];
    platform.datagrams.set(`${host}:8125`, lines);
    return lines;
  });
  const target = await statsd("stats:8125", platform).open();
  const send = async (text: string) => {
    target.send(new TextEncoder().encode(text));
    await pass(platform, 61_000);
  };
  await send("a");
  // The order of a name's addresses can differ at each resolution.
  hosts["stats"] = ["10.0.0.2", "10.0.0.1"];
  await send("b");
  hosts["stats"] = ["10.0.0.3"];
  await send("c");
  delete hosts["stats"];
  await send("d");
  await send("e");
  target.close();
  deepEqual(received, [["a", "b", "c"], [], ["d", "e"]]);
});

Deno.test("statsd: metrics return to the first address within a minute after its server is back", async () => {
  const platform = new FakePlatform({ hosts: { stats: ["fd00::1", "10.0.0.1"] } });
  const [v6, v4]: string[][] = [[], []];
  platform.datagrams.set("10.0.0.1:8125", v4);
  const target = await statsd("stats:8125", platform).open();
  platform.datagrams.set("[fd00::1]:8125", v6);
  for (const text of ["a", "b", "c"]) {
    target.send(new TextEncoder().encode(text));
    await pass(platform, 61_000);
  }
  target.close();
  deepEqual([v4, v6], [["a", "b"], ["c"]]);
});
