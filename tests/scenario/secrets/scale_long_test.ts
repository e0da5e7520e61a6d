/** Many whole agents that each have their own certificate, in virtual time. `DEPLOY_MEMBERS` sets their number. */
import { deepEqual, ok } from "../../support/assert.ts";
import { FILE_HANDLER } from "../deploy/file_fleet.ts";
import { bytesOf, Fleet } from "../deploy/fleet.ts";

const HANDLER = { ...FILE_HANDLER, secrets: ["cert"] };

/** Returns a function that tells what the host's handler last got, such as `a2 h7`. */
function takeFiles(host): () => string {
  const runScript = host.runScript.bind(host);
  let last = "";
  host.config = { eventHandlers: [HANDLER], snapshotPath: "/s", allowUnencryptedFiles: true };
  host.runScript = (text, options) => {
    const files = host.largeFiles.disk.filesIn(options.env.SERF_FILES ?? "");
    if (text === "deploy") {
      last = ["app", "cert"].map((name) => new TextDecoder().decode(files.get(name))).join(" ");
    }
    return runScript(text, options);
  };
  return () => last;
}

async function plan(leader, payload: string, files: Record<string, string>, filterNodes = []) {
  const upload = leader.agent.deployments.files.upload("deploy");
  for (const [name, text] of Object.entries(files)) await upload.append(name, bytesOf(text));
  const request = { name: "deploy", payload: bytesOf(payload), namedFiles: upload.names, batch: "10" };
  return await leader.agent.deployments.plan({ ...request, filterNodes, filterTags: new Map() }, upload);
}

/**
 * One command for each host would cost the square of their number. So each host sends itself its certificate before it
 * joins, and then every member is told about all sends, as a leader would have done.
 */
async function startWithCertificates(size: number) {
  const fleet = new Fleet(size);
  const { hosts } = fleet;
  const [leader] = hosts;
  const files = hosts.map(takeFiles);
  for (const host of hosts) await host.start();
  const own = await fleet.until(
    Promise.all(hosts.map((host) => plan(host, "v0", { app: "a0", cert: host.name }, [host.name]))),
  );
  for (const rollout of own) rollout.start();
  await fleet.reach(() => own.every(({ isOver }) => isOver));
  const logs = hosts.map(({ agent }) => agent.deployments.files.secrets.log);
  const sends = logs.flatMap((log) => log.of("deploy"));
  for (const log of logs) log.add("deploy", sends);
  for (const host of hosts.slice(1)) await fleet.until(host.agent.tryJoin([leader.ip], false));
  while (leader.agent.serf.memberlist.aliveCount < size) await fleet.pass(1_000);
  await fleet.finish(await fleet.until(plan(leader, "v1", { app: "a1" })));
  return { fleet, leader, files };
}

/** @returns the virtual time of each command, and the bytes of all members' calls in both directions. */
async function measure(size: number) {
  const { fleet, leader, files } = await startWithCertificates(size);
  let bytes = 0;
  for (const { agent: { serf: { extension } } } of fleet.hosts) {
    const ask = extension.ask.bind(extension);
    extension.ask = (member, request, done) =>
      ask(member, request, (reply) => (bytes += request.length + (reply?.length ?? 0), done(reply)));
  }
  const costs = [];
  const run = async (what: string, planning: () => Promise<unknown>, expected: (name: string) => string) => {
    const [beganMs, before] = [leader.clock.nowMs(), bytes];
    await fleet.finish(await planning());
    costs.push({ what, seconds: (leader.clock.nowMs() - beganMs) / 1_000, bytes: bytes - before });
    deepEqual(files.map((last) => last()), fleet.hosts.map(({ name }) => expected(name)), what);
  };
  const renewed = (name: string) => name === "h1" ? "new" : name;
  await run("version", () => fleet.until(plan(leader, "v2", { app: "a2" })), (name) => `a2 ${name}`);
  await run(
    "rotation",
    () => fleet.until(plan(leader, "v2", { cert: "new" }, ["h1"])),
    (name) => `a2 ${renewed(name)}`,
  );
  await run(
    "rollback",
    () => fleet.planRollback(leader, { version: "v1", batch: "10" }),
    (name) => `a1 ${renewed(name)}`,
  );
  for (const { agent } of fleet.hosts) agent.shutdown();
  console.log(`${size} members: ${JSON.stringify(costs)}`);
  return costs;
}

Deno.test("with a certificate for each host, time and traffic grow at most linearly with the cluster", async () => {
  const size = Number(Deno.env.get("DEPLOY_MEMBERS") ?? 200);
  const small = await measure(size / 10);
  const large = await measure(size);
  for (const [index, { what, seconds, bytes }] of large.entries()) {
    ok(seconds < 11 * small[index].seconds && bytes < 11 * small[index].bytes, what);
  }
});
