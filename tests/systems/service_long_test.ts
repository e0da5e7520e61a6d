/** What the service and its commands do within seconds, in a booted Debian. */
import { ok } from "../support/assert.ts";
import { installWithoutPrivateAddress, RESTARTS, testService } from "./service.ts";

testService(
  "systemd pauses between restarts of the service, and a command waits for an agent that is starting",
  async (debian) => {
    await installWithoutPrivateAddress(debian);
    await debian.run("sleep 10");
    const restarts = Number(await debian.run(RESTARTS));
    ok(restarts >= 2 && restarts <= 10, `${restarts} restarts`);
    await debian.run("systemctl stop serf && ip address add 10.0.0.1/8 dev lo");
    const start = "serf agent -node=simple -bind=10.0.0.1 >/dev/null 2>&1 & pid=$!";
    await debian.run(`${start}; serf tags -set a=b; code=$?; kill $pid; wait $pid; exit $code`);
  },
);
