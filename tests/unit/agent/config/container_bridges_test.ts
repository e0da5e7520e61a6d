/** An agent on a rented server with Docker. */
import { deepEqual, equal, match } from "../../../support/assert.ts";
import { ended, Host } from "../../checks/host.ts";
import { World } from "../../library/world.ts";

const PUBLIC = { interfaceName: "eth0", host: "203.0.113.5", prefixLength: 24 };
const BRIDGE = { interfaceName: "docker0", host: "172.17.0.1", prefixLength: 16 };

async function start(flags, interfaces = [PUBLIC, BRIDGE]) {
  const host = new Host({ interfaces, defaultInterface: "eth0" });
  await host.start({ bind: "0.0.0.0", ...flags });
  return host;
}

const warningsOf = (host) => host.log.filter((line) => line.includes("bridge"));
const remarksOf = async (host) => (await ended(host, host.agent.diagnose(false))).remarks ?? [];

Deno.test("an agent that picks the address of a container bridge by itself uses it, but logs a warning", async () => {
  const host = await start({});
  equal(host.agent.serf.memberlist.local.address.host, BRIDGE.host);
  match(
    warningsOf(host).join(),
    /\[WARN\] agent: .* 172\.17\.0\.1 is on docker0, .* -advertise=203\.0\.113\.5/,
  );
  deepEqual(warningsOf(await start({ bind: BRIDGE.host })), []);
  deepEqual(warningsOf(await start({ advertise: BRIDGE.host })), []);
  deepEqual(warningsOf(await start({}, [PUBLIC, { ...BRIDGE, interfaceName: "br0" }])), []);
});

Deno.test("the doctor remarks on an agent that advertises a container bridge, but only while that agent is alone", async () => {
  const host = await start({ bind: BRIDGE.host });
  const [{ code, text }] = await remarksOf(host);
  equal(code, "bridge-advertised");
  match(text, /^a is alone, and advertises 172\.17\.0\.1:7946 on docker0/);
  const container = new Host({ network: host.network });
  await container.start({ nodeName: "b", bind: "172.17.0.2" });
  await ended(host, container.agent.join([BRIDGE.host], false));
  deepEqual(await remarksOf(host), []);
  deepEqual(await remarksOf(await start({ bind: PUBLIC.host })), []);
});

Deno.test("a library member warns when it picks the address of a container bridge", async () => {
  const world = new World("Member");
  world.platform.interfaces = () => [PUBLIC, BRIDGE];
  await world.start("a", { bind: "0.0.0.0" });
  match(world.lines.join(), /172\.17\.0\.1 is on docker0, .* advertise: "203\.0\.113\.5"/);
});
