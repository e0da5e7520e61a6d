import { deepEqual, equal, throws } from "../../support/assert.ts";
import { Agent } from "../../../lib/agent/agent.ts";
import type { CommandLine } from "../../../lib/agent/config/agent_config.ts";
import { readSettings, resolveConfig } from "../../../lib/agent/config/config_validate.ts";
import { reloadSerf, restartKeys } from "../../../lib/daemon/reload.ts";
import { FakePlatform, inTime } from "../../support/fakes/platform.ts";

const KEY = "AAECAwQFBgcICQoLDA0ODw==";

async function start(flags: CommandLine) {
  const platform = new FakePlatform();
  const read = (changes: CommandLine) =>
    readSettings({ bind: "10.1.0.1", ...flags, ...changes }, platform, () => {});
  const agent = await Agent.create(await resolveConfig(read({}), platform, () => {}), platform);
  return { agent, platform, reload: (changes: CommandLine) => reloadSerf(agent, read(changes)) };
}

Deno.test("reloadSerf() changes limits, and changes nothing if an option is invalid", async () => {
  const { agent, reload } = await start({});
  const send = () => agent.userEvent("x", new Uint8Array(600), false);
  throws(send, /limit of 512 bytes/);
  throws(() => reload({ userEventSizeLimit: 2_000, reconnectTimeoutMs: -1 }), {
    name: "ConfigError",
    message: "reconnect_timeout must not be negative",
  });
  throws(send, /limit of 512 bytes/);
  reload({ userEventSizeLimit: 2_000, nodeName: "other" });
  send();
  equal(agent.members()[0]!.name, "host");
  agent.shutdown();
});

Deno.test("reloadSerf(): with a shorter reconnect_timeout, failed members are removed earlier", async () => {
  const { agent, platform, reload } = await start({});
  const peer = await Agent.create(
    await resolveConfig(
      readSettings({ bind: "10.1.0.2", nodeName: "b" }, platform, () => {}),
      platform,
      () => {},
    ),
    platform,
  );
  await inTime(platform, agent.join(["10.1.0.2"], false));
  peer.shutdown();
  platform.simClock.runFor(60_000);
  deepEqual(agent.members().map(({ name }) => name).sort(), ["b", "host"]);
  reload({ reconnectTimeoutMs: 1_000 });
  platform.simClock.runFor(20_000);
  deepEqual(agent.members().map(({ name }) => name), ["host"]);
  agent.shutdown();
});

Deno.test("reloadSerf() applies reconnect_timeout_by_tag", async () => {
  const { agent, platform, reload } = await start({});
  const settings = readSettings(
    { bind: "10.1.0.2", nodeName: "b", tags: new Map([["role", "pod"]]) },
    platform,
    () => {},
  );
  const peer = await Agent.create(await resolveConfig(settings, platform, () => {}), platform);
  await inTime(platform, agent.join(["10.1.0.2"], false));
  peer.shutdown();
  platform.simClock.runFor(60_000);
  reload({ reconnectTimeoutByTag: new Map([["role=web", "1s"]]) });
  platform.simClock.runFor(20_000);
  equal(agent.members().length, 2);
  reload({ reconnectTimeoutByTag: new Map([["role=pod", "1s"]]) });
  platform.simClock.runFor(20_000);
  deepEqual(agent.members().map(({ name }) => name), ["host"]);
  agent.shutdown();
});

Deno.test("reloadSerf() applies encrypt_verify_incoming and encrypt_verify_outgoing", async () => {
  const { agent, reload } = await start({
    encryptKey: KEY,
    encryptVerifyIncoming: false,
    encryptVerifyOutgoing: false,
  });
  const state =
    () => [agent.serf.memberlist.keyring!.verifyIncoming, agent.serf.memberlist.keyring!.verifyOutgoing];
  deepEqual(state(), [false, false]);
  reload({ encryptVerifyOutgoing: true });
  deepEqual(state(), [false, true]);
  agent.shutdown();
});

Deno.test("restartKeys() names the changed options that a reload does not change", () => {
  const read = (flags: CommandLine) => readSettings(flags, new FakePlatform(), () => {});
  deepEqual(restartKeys(read({}), read({})), []);
  const after = {
    bind: "x",
    retryJoin: ["a"],
    joinCommand: "x",
    disableCompression: true,
    logLevel: "warn",
    eventHandlers: ["x"],
  };
  deepEqual(restartKeys(read({}), read(after)), [
    "bind",
    "-disable-compression",
    "retry_join",
    "join_command",
  ]);
});
