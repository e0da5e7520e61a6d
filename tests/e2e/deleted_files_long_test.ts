/** State files that are deleted while the agent is running. The cases run concurrently, because each waits for a minute. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { commandAt, eventually, PATIENCE_MS, runCommand, sleep } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { MemberProgram, type Runtime, RUNTIMES } from "../support/member_runtimes.ts";
import { type Pair, testPairs } from "../support/agent_pair.ts";

const MINUTE_MS = 60_000;
const FILES = [
  "history",
  "snapshot",
  ...["checks", "deployed", "events", "extra", "retained"].map((x) => `snapshot.${x}`),
];
/** With a health check, the agent replaces `snapshot.checks` every minute and at shutdown. */
const CHECKED = { checks: [{ name: "web", command: "true", tags: { web: "80" } }] };

const isBack = (pair: Pair) => async () => `${await pair.sh("LC_ALL=C ls state")}` === `${FILES}`;

/** Waits for the replacements at startup. One that is in progress would bring a deleted file back. */
function untilWritten(pair: Pair): Promise<boolean> {
  const pending = `cd state; find . -name '*.compact' -o -empty ! -name '*.retained' ! -name '*.extra'
    grep -ls '"unknown"' snapshot.checks || true`;
  return eventually(
    "the files are written",
    PATIENCE_MS,
    async () => (await pair.sh(pending)).length === 0,
    500,
  );
}

testPairs("e2e: deleted state files", 217, {
  async "are written again within a minute, except for the keyring and snapshot.files"(pair) {
    const { agent, peer } = await pair.form(CHECKED);
    await commandAt(OURS!, agent, "drain");
    await untilWritten(pair);
    await pair.sh("mkdir -p state/snapshot.files; chmod 640 state/snapshot; rm -r state/*");
    await eventually("the files are back", MINUTE_MS, isBack(pair), 1_000);
    await sleep(12_000);
    ok(await isBack(pair)());
    equal(
      agent.output.match(/\[WARN\] agent: \S+snapshot was deleted, so it is being written again/g)?.length,
      1,
    );
    deepEqual(await pair.sh("stat -c %a state/snapshot state/snapshot.events"), ["640", "600"]);
    await Promise.all([agent.kill(), peer.kill()]);
    await pair.startPeer();
    const restarted = await pair.startAgent(CHECKED);
    await pair.untilTogether();
    match(restarted.output, /still drained/);
    ok(!/damaged|Unrecognized/.test(restarted.output), restarted.output);
    match(await commandAt(OURS!, restarted, "history"), /peer/);
  },

  async "are reported by the doctor if their directory is gone, and return with the directory"(pair) {
    const { agent } = await pair.form({ snapshot_path: "snapshot" });
    await pair.sh(`rm -r state ${agent.directory}`);
    await eventually("it warns", MINUTE_MS, () => agent.output.includes("directory of snapshot was deleted"));
    const { stdout } = await runCommand(OURS!, ["doctor", `-rpc-addr=${agent.rpc}`, "-format=json"]);
    match(JSON.parse(stdout).findings.find(({ code }) => code === "write-failed").text, /no such file/);
    await pair.sh(`test ! -e state; test ! -e ${agent.directory}; mkdir ${agent.directory}`);
    const hasPeer = async () =>
      (await pair.sh(`grep -s peer ${agent.directory}/snapshot || true`)).length > 0;
    await eventually("the snapshot is back", MINUTE_MS, hasPeer, 1_000);
    ok(!agent.output.includes("[ERR]"), agent.output);
  },

  async "stay deleted after a purge from a handler"(pair) {
    const purge =
      `cd ${pair.directory}/state; rm *; touch own; sleep 65; (sleep 0.2; kill -INT $(cat ../pid)) >&- 2>&- &`;
    const { agent } = await pair.form({ ...CHECKED, event_handlers: [`user:purge=${purge}`] });
    await untilWritten(pair);
    await pair.sh(`echo ${agent.pid} > pid`);
    await commandAt(OURS!, agent, "event", "purge");
    await sleep(65_000);
    equal(await agent.ended(), 0);
    deepEqual(await pair.sh("ls state"), ["own"]);
  },

  async "stay deleted if the agent leaves or stops"(pair) {
    const { agent } = await pair.form(CHECKED);
    await untilWritten(pair);
    await pair.sh("rm state/*");
    await commandAt(OURS!, agent, "leave");
    await agent.ended();
    deepEqual(await pair.sh("ls state"), []);
    const second = await pair.startAgent(CHECKED);
    await untilWritten(pair);
    await pair.sh("rm state/*");
    await second.signal("SIGTERM");
    deepEqual(await pair.sh("ls state"), []);
    const third = await pair.startAgent();
    // Pause the agent, unless it has already exited. A rename during `rm` may bring a file back (interfaces.md 5.2).
    await pair.sh(`${OURS} leave -rpc-addr=${third.rpc}; kill -STOP ${third.pid} || true
      while grep -qs '^State:.[RSD]' /proc/${third.pid}/task/*/status; do :; done
      rm -f state/snapshot*; kill -CONT ${third.pid} || true`);
    await third.ended();
    deepEqual(await pair.sh("ls state | grep snapshot || true"), []);
  },

  async "do not overwrite a backup that was restored in their place"(pair) {
    const { agent } = await pair.form();
    await untilWritten(pair);
    await pair.sh("cp -a state backup; echo '# backup' >> backup/snapshot; rm state/*; cp backup/* state");
    await commandAt(OURS!, agent, "event", "later");
    await sleep(MINUTE_MS);
    await agent.kill();
    await pair.sh("diff -r backup state");
  },
});

Deno.test({
  name: "e2e: a library member recreates its deleted snapshot on every runtime",
  ignore: OURS === undefined,
  async fn() {
    await using program = await MemberProgram.bundle();
    const directory = await Deno.makeTempDir();
    await Promise.all((Object.keys(RUNTIMES) as Runtime[]).map(async (name, i) => {
      const snapshot = `${directory}/${name}`;
      const child = await program.start(name, { name, bind: `127.0.218.${i + 1}`, snapshot });
      await Deno.remove(snapshot);
      const text = () => Deno.readTextFile(snapshot).catch(() => undefined);
      match(await eventually(`${name} has a snapshot`, PATIENCE_MS, text, 1_000), /^alive: /);
      child.signal("SIGTERM");
      equal(await child.ended(), 0);
    })).finally(() => Deno.remove(directory, { recursive: true }));
  },
});
