/** The warning that `-observe` has nothing to watch. */
import { deepEqual, match } from "../../support/assert.ts";
import { scenario, webHosts } from "./fleets.ts";

const HOSTS = webHosts(3).map((host, i) => i === 0 ? host : { ...host, copies: [] });

const warnedHosts = ({ output }) =>
  Array.from(
    output.matchAll(/^Warning: -observe has no health check to watch on (.*?)\. /gm),
    (each) => each[1],
  );

scenario("an explicit -observe warns about the targets without a health check", HOSTS, async (world, lb) => {
  const commands = [
    ["rollout deploy v1"],
    ["rollout -observe=0 deploy v2"],
    ["rollout -observe=1s -node=w1 deploy v3"],
    ["rollout -observe=10s -dry-run deploy v3", "w2 and w3"],
    ["rollout -observe=5m -node=w2 deploy v3", "w2"],
    ["rollout -observe=1s -skip-current deploy v3", "w3"],
    ["rollback -observe=1s deploy", "w2 and w3"],
  ];
  for (const [line, ...hosts] of commands) {
    const command = await world.run(lb, line);
    deepEqual([command.exitCode, warnedHosts(command)], [0, hosts], `${line}\n${command.output}`);
    await world.pass(3_000);
  }
});

scenario(
  "an automatic rollback does not repeat the warning about -observe",
  HOSTS,
  async (world, lb, _, w2) => {
    await world.run(lb, "rollout -observe=0 deploy v1");
    w2.beforeRun = () => w2.handlerFault = w2.handlerFault ? undefined : "fails";
    const command = await world.run(lb, "rollout -observe=1s -auto-rollback deploy v2");
    match(command.sequel.output, /^Taking back v2/m);
    deepEqual([command, command.sequel].map(warnedHosts), [["w2 and w3"], []]);
  },
);
