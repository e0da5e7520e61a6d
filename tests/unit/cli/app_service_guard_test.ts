/** Which services `serf app persist` drains, and how long it waits for them to come back. */
import { checkMsIn, configText } from "../../../lib/app/agent_config.ts";
import { parseApp } from "../../../lib/app/app.ts";
import { ServiceGuard } from "../../../lib/cli/app/service_guard.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { deepEqual, equal } from "../../support/assert.ts";

const WEB = { name: "web", tags: { "shop-web": "8080" }, status: "passing", failures: 0 };

/** @param reportAt the agent's answer in each second. */
function guarded(reportAt: (second: number) => unknown) {
  const clock = new SimClock();
  const calls: unknown[] = [];
  const client = {
    drain: (...args: unknown[]) => Promise.resolve(calls.push(args)),
    report: () => Promise.resolve(reportAt(clock.nowMs() / 1_000)),
  };
  const settle = async <T>(work: Promise<T>): Promise<T> => {
    do {
      for (let turn = 0; turn < 50; turn++) await undefined;
    } while (clock.step());
    return await work;
  };
  return { guard: new ServiceGuard(client, reportAt(-1), ["shop-web"], { clock }), calls, settle };
}

Deno.test("persist doesn't end the hold of a failed first deployment", async () => {
  const drainsWith = async (tags: unknown) => {
    const members = [{ name: "web1", tags: WEB.tags }, { name: "web2", tags }];
    const { guard, calls, settle } = guarded(() => ({ name: "web2", members, serviceChecks: [WEB] }));
    await settle(guard.whileDrained(() => Promise.resolve()));
    return calls;
  };
  deepEqual(await drainsWith({}), []);
  deepEqual(await drainsWith(WEB.tags), [[true, ["shop-web"]], [false, ["shop-web"]]]);
});

Deno.test("persist waits as long as the handler's check_timeout", async () => {
  const config = JSON.parse(configText(parseApp("shop", ["web=8080"]), {}, []));
  const lostCheck = async () => {
    const { guard, settle } = guarded((second) => ({
      members: [],
      serviceChecks: [{ ...WEB, status: second < 0 || second > 90 ? "passing" : "failing" }],
    }));
    return (await settle(guard.findLostCheck(new AbortController().signal, checkMsIn(config))))?.name;
  };
  equal(await lostCheck(), "web");
  config.event_handlers[0].check_timeout = "5m";
  equal(await lostCheck(), undefined);
});
