/** A second run of `install.sh` finds its version installed, but succeeds only if the agent is running or was stopped. */
import { RELEASE } from "../../lib/version.ts";
import { installScript } from "../../scripts/build/install_script.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { equal, match } from "../support/assert.ts";
import { INSTALL, RESTARTS, testServices } from "./service.ts";

const RERUN = "sh /shared/install.sh";
const STATE = "systemctl show -P ActiveState serf";
const DROP_IN = "/etc/systemd/system/serf.service.d/zz.conf";

testServices("a repeated install.sh fails while the agent is failing", 1, async ([host], shared) => {
  await Deno.writeFile(`${shared}/install.sh`, await installScript(ROOT, RELEASE, ""));
  const restartWith = (config: object) =>
    host.try(`echo '${JSON.stringify(config)}' >/etc/serf/zz.json; systemctl restart serf`);
  const expectFailure = async () => {
    const { code, stdout } = await host.try(RERUN);
    match(
      stdout,
      /is installed already[^]*^serf: serf\.service is failing\..* systemctl restart serf\.service\n$/m,
    );
    equal(code, 1);
  };
  await host.run(`${INSTALL} && ${RERUN}`);

  // systemd keeps restarting this agent.
  await restartWith({ bind: "203.0.113.5" });
  await expectFailure();

  // It gives up on this one.
  await restartWith({ token_dir: "" });
  await host.untilSucceeds(`${STATE} | grep -x failed`);
  await expectFailure();
  await host.run(`systemctl stop serf; systemctl reset-failed serf; ${RERUN}`);
  equal(await host.run(STATE), "inactive\n");

  // This one has crashed, and recovered.
  await restartWith({});
  await host.run("systemctl kill --signal=KILL serf");
  await host.untilSucceeds(`${RESTARTS} | grep -x 1`);
  await host.run(RERUN);

  // An upgrade notices an empty security option before it stops the agent.
  const agent = await host.run("systemctl show -P MainPID serf");
  match(
    await host.run(
      `echo '{"token_dir": ""}' >/etc/serf/zz.json; dpkg -i /shared/ours.deb; rm /etc/serf/zz.json`,
    ),
    /was not restarted[^]*token_dir: is empty/,
  );
  equal(await host.run("systemctl show -P MainPID serf"), agent);

  // This one counts as active between its crashes.
  await host.run(`mkdir -p $(dirname ${DROP_IN})
    printf '[Service]\\nType=simple\\nExecStart=\\nExecStart=/bin/sh -c "sleep 2; exit 1"\\n' >${DROP_IN}
    systemctl daemon-reload; systemctl restart serf`);
  await host.untilSucceeds(`test $(${RESTARTS}) -gt 0 && systemctl is-active serf`);
  await expectFailure();
});
