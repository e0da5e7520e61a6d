/** What is no agent. tests/e2e/init_long_test.ts tries the addresses of real agents. */
import { FAULTS, tryAddresses } from "../../../../lib/cli/init/try_addresses.ts";
import type { StreamConnection } from "../../../../lib/platform/platform.ts";
import { deepEqual } from "../../../support/assert.ts";
import { FakePlatform, inTime } from "../../../support/fakes/platform.ts";

const INVITATION = {
  key: "MDEyMzQ1Njc4OWFiY2RlZg==",
  profile: "lan",
  label: "",
  addresses: ["127.0.0.1:7946"],
};

/** @returns the fault, and whether the connection was closed. */
async function tryServer(read: StreamConnection["read"]): Promise<[string | undefined, boolean]> {
  const platform = new FakePlatform();
  let isClosed = false;
  const connection = { read, write: () => 0, close: () => void (isClosed = true) };
  platform.dialStream = () => Promise.resolve(connection as unknown as StreamConnection);
  const [trial] = await inTime(platform, tryAddresses(INVITATION, platform));
  return [trial!.fault, isClosed];
}

Deno.test("tryAddresses() gives up on a server that never responds", async () => {
  deepEqual(await tryServer(() => new Promise(() => {})), [FAULTS.silent, true]);
});

Deno.test("tryAddresses() does not mistake another program for an agent with a different key", async () => {
  const greeting = new TextEncoder().encode("SSH-2.0-OpenSSH_9.2\r\n");
  deepEqual(await tryServer(() => Promise.resolve(greeting)), [FAULTS.noAgent, true]);
});
