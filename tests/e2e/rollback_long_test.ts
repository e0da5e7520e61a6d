/** What a rollback takes back on real agents. tests/scenario/rollouts has many more cases on simulated ones. */
import { eventually, PATIENCE_MS, runCommand } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { deepEqual, equal, match } from "../support/assert.ts";
import { HoldingRelay } from "../support/holding_relay.ts";
import { RunningChild } from "../support/running_child.ts";
import { type ServiceHost, withServiceHosts } from "../support/service_hosts.ts";

const NETWORK = "127.188.0";
const CI_FLAGS = ["-skip-current", "-retain", "-auto-rollback"];

/** The handler notes each version, and fails for `bad`. The check fails while the file `sick` exists. */
function webConfig({ directory }: ServiceHost, keys = {}) {
  const command = `read -r version; echo "$version" >> ${directory}/ran; test "$version" != bad`;
  return {
    checks: [{ tags: { web: "8080" }, command: `test ! -e ${directory}/sick`, interval: "500ms" }],
    event_handlers: [{ command, events: ["user:deploy"], drain: "0s", retained: true, ...keys }],
  };
}

function argsFor({ agent }: ServiceHost, command: string, args: readonly string[]): string[] {
  return [command, `-rpc-addr=${agent.rpc}`, "-observe=0", "-check-timeout=5s", ...args];
}

/** Runs a rollout or a rollback, which must end with this exit code. @returns its output. */
async function deploy(
  leader: ServiceHost,
  code: number,
  command: string,
  ...args: string[]
): Promise<string> {
  const result = await runCommand(leader.agent.spec.binary, argsFor(leader, command, args));
  equal(result.code, code, `${command} ${args.join(" ")}\n${result.stdout}${result.stderr}`);
  return result.stdout + result.stderr;
}

function untilServing(viewer: ServiceHost, counts: string): Promise<unknown> {
  return eventually(
    `${counts} serve`,
    PATIENCE_MS,
    async () => (await viewer.run("services").catch(() => "")).includes(counts),
    300,
  );
}

/** Checks the versions that each host has run, and the retained one. */
async function assertEnd(hosts: readonly ServiceHost[], versions: string, retained: string): Promise<void> {
  for (const host of hosts) {
    deepEqual([host.name, await host.ran()], [host.name, versions]);
    await eventually(
      `${host.name} retains ${retained}`,
      PATIENCE_MS,
      async () => await host.run("retained", "deploy") === `${retained}\n`,
      300,
    );
  }
}

testOurs(
  "e2e: a version that fails again in a later rollout can be rolled back again",
  (ours) =>
    withServiceHosts(NETWORK, async (add) => {
      const web = add("web");
      await web.boot(ours, webConfig(web));
      for (const good of ["v1", "v2"]) {
        await deploy(web, 0, "rollout", "-retain", "deploy", good);
        await deploy(web, 1, "rollout", "-retain", "deploy", "bad");
        match(await deploy(web, 0, "rollback", "deploy"), new RegExp(`^Taking back bad\\b.* ${good}$`, "m"));
      }
      await assertEnd([web], "v1 bad v1 v2 bad v2", "v2");
    }),
);

testOurs(
  "e2e: rerunning a CI job while one host is failing leaves the healthy hosts alone",
  (ours) =>
    withServiceHosts(NETWORK, async (add) => {
      const [web1, web2, sick] = [add("web1"), add("web2"), add("web3")];
      for (const host of [web1, web2, sick]) await host.boot(ours, webConfig(host));
      await untilServing(web1, "3 of 3");
      for (const version of ["v1", "v2"]) await deploy(web1, 0, "rollout", ...CI_FLAGS, "deploy", version);
      await Deno.writeTextFile(`${sick.directory}/sick`, "");
      await untilServing(web1, "2 of 3");
      await deploy(web1, 1, "rollout", ...CI_FLAGS, "deploy", "v2");
      await assertEnd([web1, web2], "v1 v2", "v2");
      await assertEnd([sick], "v1 v2 v2", "v2");
    }),
);

/** Two hosts that take files, and a leader whose large files do not arrive until the test lets them. */
class FileFleet {
  readonly webs: ServiceHost[];
  readonly ci: ServiceHost;
  readonly relay: HoldingRelay;
  readonly #jobs: RunningChild[] = [];

  constructor(readonly binary: string, add: (name: string) => ServiceHost) {
    this.webs = [add("web1"), add("web2")];
    this.ci = add("ci");
    this.relay = new HoldingRelay(this.ci.address);
  }

  async boot(): Promise<void> {
    for (const host of this.webs) await host.boot(this.binary, webConfig(host, { files: true }));
    await this.ci.boot(this.binary, { event_handlers: [], advertise: this.relay.address });
    for (const host of [this.ci, ...this.webs]) await untilServing(host, "2 of 2");
  }

  async startJob(leader: ServiceHost, version: string, size = 10): Promise<RunningChild> {
    await Deno.writeTextFile(`${leader.directory}/${version}.tar`, version.padEnd(size, "."));
    const args = argsFor(leader, "rollout", ["-retain", `-file=${version}.tar`, "deploy", version]);
    this.#jobs.push(new RunningChild(this.binary, args, leader.directory));
    return this.#jobs.at(-1);
  }

  async startHeldJob(version: string): Promise<RunningChild> {
    const job = await this.startJob(this.ci, version, 400_000);
    await eventually(`the file of ${version} travels`, PATIENCE_MS, () => this.relay.isHolding);
    return job;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.relay[Symbol.dispose]();
    await Promise.all(this.#jobs.map((job) => job.kill()));
  }
}

testOurs(
  "e2e: a rollback during a file transfer stops that rollout, and changes no host",
  (ours) =>
    withServiceHosts(NETWORK, async (add) => {
      await using fleet = new FileFleet(ours, add);
      await fleet.boot();
      for (const version of ["v1", "v2"]) equal(await (await fleet.startJob(fleet.ci, version)).ended(), 0);
      const job = await fleet.startHeldJob("v3");
      await deploy(fleet.webs[0], 0, "rollback", "deploy");
      fleet.relay.release();
      equal(await job.ended(), 1);
      await assertEnd(fleet.webs, "v1 v2", "v2");
    }),
);

testOurs(
  "e2e: a CI job that is still sending files does not overwrite a later job's version",
  (ours) =>
    withServiceHosts(NETWORK, async (add) => {
      await using fleet = new FileFleet(ours, add);
      await fleet.boot();
      const first = await fleet.startHeldJob("v1");
      const second = await fleet.startJob(fleet.webs[0], "v2");
      await eventually(
        "the second job waits or ends",
        PATIENCE_MS,
        () => /^(?:Waiting for|Done)/m.test(second.stderr + second.stdout),
      );
      fleet.relay.release();
      const hasWaited = await first.ended() === 0;
      equal(await second.ended(), 0, second.stderr);
      await assertEnd(fleet.webs, hasWaited ? "v1 v2" : "v2", "v2");
    }),
);
