/** The files next to the snapshot: keys that cannot be written, and names that the user has taken. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { Agent } from "../../../lib/agent/agent.ts";
import { readSettings, resolveConfig } from "../../../lib/agent/config/config_validate.ts";
import { AgentLogger } from "../../../lib/agent/log/agent_logger.ts";
import { keysAtStart } from "../../../lib/agent/rotated_keys.ts";
import { decodeBase64, encodeBase64 } from "../../../lib/base/base64.ts";
import { LogLevel } from "../../../lib/base/ports.ts";
import { diagnoseWithoutLinks } from "../../../lib/doctor/diagnose.ts";
import { SimDisk } from "../../../lib/sim/sim_storage.ts";
import { encodeText } from "../../../lib/wire/text.ts";
import { FakePlatform, inTime, pass } from "../../support/fakes/platform.ts";

const [OLD, NEW] = ["the old test key", "the new test key"].map(btoa);
const FOREIGN = /but the file holds something else.*Rename that file/;

async function start(config: object, files = {}, disks: Record<string, SimDisk> = {}) {
  const file = JSON.stringify({ snapshot_path: "/s", ...config });
  const platform = new FakePlatform({ files: { "/c.json": file, ...files } });
  for (const [path, disk] of Object.entries(disks)) platform.disks.set(path, disk);
  const flags = { nodeName: "a", bind: "10.1.0.1", configPaths: ["/c.json"] };
  const settings = readSettings(flags, platform, () => {});
  const lines: string[] = [];
  const logger = new AgentLogger(platform.clock, LogLevel.info, () => {});
  logger.ring.subscribe(LogLevel.info, (line) => lines.push(line));
  const agent = await Agent.create(await resolveConfig(settings, platform, () => {}), platform, logger);
  await pass(platform, 50);
  const keys = (verb: string, key: string) =>
    inTime(platform, new Promise((resolve) => agent.keys[verb](key, resolve)));
  return { agent, platform, files: platform.files, keys, log: () => lines.join("\n") };
}

function writeAdvice(agent: Agent): string[] {
  return diagnoseWithoutLinks(agent.reporter.report()).filter(({ code }) => code === "write-failed").map((
    { advice },
  ) => advice);
}

const KEY_SETUPS = {
  "/s.keys": {
    config: { encrypt_key: OLD },
    saved: async (files) => (await keysAtStart(decodeBase64(OLD), "/s", files)).map(encodeBase64),
  },
  "/ring": { config: { keyring_file: "/ring" }, saved: (files) => JSON.parse(files.readText("/ring")) },
};

for (const [path, { config, saved }] of Object.entries(KEY_SETUPS)) {
  for (const moment of ["half a minute later", "at shutdown"]) {
    Deno.test(`a key change fails if ${path} has no room, and is saved ${moment}`, async () => {
      const { agent, platform, files, keys } = await start(config, { "/ring": JSON.stringify([OLD]) });
      files.unwritable.set(path, "no space left on device");
      for (const [verb, key] of [["install", NEW], ["use", NEW], ["remove", OLD]]) {
        match((await keys(verb, key)).messages.get("a"), /^Failed to write keyring file: .*no space left/);
      }
      await pass(platform, 70_000);
      deepEqual(await saved(files), [OLD]);
      files.unwritable.clear();
      if (moment === "at shutdown") agent.shutdown();
      await pass(platform, moment === "at shutdown" ? 50 : 31_000);
      deepEqual(await saved(files), [NEW]);
      const { length } = files.writes;
      await pass(platform, 70_000);
      equal(files.writes.length, length);
    });
  }
}

Deno.test("only another key change overwrites a keyring file that was edited after a failed write", async () => {
  const byHand = JSON.stringify([btoa("a key typed here")]);
  const afterEdit = async () => {
    const started = await start({ keyring_file: "/ring" }, { "/ring": JSON.stringify([OLD]) });
    started.files.unwritable.set("/ring", "permission denied");
    match((await started.keys("install", NEW)).messages.get("a"), /permission denied/);
    started.files.unwritable.clear();
    started.files.set("/ring", byHand);
    await pass(started.platform, 70_000);
    equal(started.files.readText("/ring"), byHand);
    return started;
  };
  const stopped = await afterEdit();
  stopped.agent.shutdown();
  await pass(stopped.platform, 50);
  equal(stopped.files.readText("/ring"), byHand);

  const { files, keys } = await afterEdit();
  equal((await keys("install", NEW)).error, "");
  deepEqual(JSON.parse(files.readText("/ring")), [OLD, NEW]);
});

Deno.test("an agent that may not write SNAPSHOT.keys still rotates its keys, with a warning", async () => {
  const { files, keys } = await start({ encrypt_key: OLD });
  files.unwritable.set("/s.keys", "permission denied");
  equal((await keys("install", NEW)).error, "");
  const { error, messages } = await keys("use", NEW);
  equal(error, "");
  match(messages.get("a"), /before the agent restarts$/);
});

const USERS_KEY_FILES = {
  "its encrypt_key_file": [{ encrypt_key_file: "/s.keys" }, `${OLD}\n`],
  "a key that begins like an encrypted packet": [{ encrypt_key: OLD }, btoa("\x01".repeat(32))],
  "a list of keys": [{ encrypt_key: OLD }, JSON.stringify([OLD, NEW])],
  "a long secret": [{ encrypt_key: OLD }, btoa("x".repeat(64))],
  "a copy of a key, next to a keyring file": [{ keyring_file: "/ring" }, `${OLD}\n`],
};

for (const [what, [config, text]] of Object.entries(USERS_KEY_FILES)) {
  Deno.test(`an agent leaves SNAPSHOT.keys alone if it is ${what}`, async () => {
    const { files, keys, log } = await start(config, { "/s.keys": text, "/ring": JSON.stringify([OLD]) });
    for (const verb of ["install", "remove"]) {
      equal((await keys(verb, NEW)).error, "");
      equal(files.readText("/s.keys"), text);
    }
    equal(FOREIGN.test(log()), !("keyring_file" in config));
  });
}

Deno.test("an agent leaves a file alone that the user saves as SNAPSHOT.keys while it is running", async () => {
  const { files, keys } = await start({ encrypt_key: OLD });
  files.set("/s.keys", NEW);
  await keys("install", NEW);
  equal(files.readText("/s.keys"), NEW);
});

Deno.test("the doctor says to rename a user's SNAPSHOT.keys, and not to restart, which would lose the keys", async () => {
  const { agent, keys } = await start({ encrypt_key: OLD }, { "/s.keys": NEW });
  await keys("install", NEW);
  deepEqual(writeAdvice(agent), [
    "Rename /s.keys, which the agent did not create. Then repeat the last `serf keys` command.",
  ]);
});

function usersFile(): SimDisk {
  const disk = new SimDisk();
  disk.replace(encodeText("my notes\n"));
  return disk;
}

for (const suffix of ["extra", "events", "retained", "deployed", "checks"]) {
  Deno.test(`the doctor says to rename a user's SNAPSHOT.${suffix}`, async () => {
    const checks = [{ tags: { web: "80" }, command: "true" }];
    const { agent } = await start({ checks }, {}, { [`/s.${suffix}`]: usersFile() });
    deepEqual(writeAdvice(agent), [
      `Rename /s.${suffix}, which the agent did not create. Then restart the agent.`,
    ]);
  });
}

Deno.test("the doctor gives each file that cannot be written its own remedy", async () => {
  const { agent, files, keys } = await start({ encrypt_key: OLD }, {}, {
    "/s.extra": usersFile(),
    "/s.events": usersFile(),
  });
  files.unwritable.set("/s.keys", "no space left on device");
  await keys("install", NEW);
  match(
    writeAdvice(agent)[0],
    /^Rename .s.events, .* Rename .s.extra, .* Free up space on that disk. Then restart/,
  );
});

Deno.test("the doctor asks to repeat a key change only if the agent won't retry it", async () => {
  const { agent, files, keys } = await start({ encrypt_key: OLD });
  files.unwritable.set("/s.keys", "no space left on device");
  await keys("install", NEW);
  match(writeAdvice(agent)[0], /retries every 30 s, but you must rerun any `serf tags` command/);
  files.unwritable.set("/s.keys", "permission denied");
  await keys("use", NEW);
  match(writeAdvice(agent)[0], /write access .* Then repeat the last `serf keys` command\.$/);
});

Deno.test("an agent deletes its own SNAPSHOT.keys once it has another key, or a keyring file", async () => {
  const first = await start({ encrypt_key: OLD });
  await first.keys("install", NEW);
  const stored = { "/s.keys": first.files.readText("/s.keys"), "/ring": JSON.stringify([NEW]) };
  for (const config of [{ encrypt_key: NEW }, { keyring_file: "/ring" }]) {
    equal((await start(config, stored)).files.stat("/s.keys"), undefined);
  }
});

Deno.test("an agent saves rotated keys again after a crash has cut or zeroed SNAPSHOT.keys", async () => {
  const first = await start({ encrypt_key: OLD });
  await first.keys("install", NEW);
  const text = first.files.readText("/s.keys");
  for (
    const left of ["\0".repeat(text.length), text.slice(0, 90), text.slice(0, 90).padEnd(text.length, "\0")]
  ) {
    const { files, keys } = await start({ encrypt_key: OLD }, { "/s.keys": left });
    await keys("install", NEW);
    deepEqual(await KEY_SETUPS["/s.keys"].saved(files), [OLD, NEW]);
  }
});

for (const suffix of ["checks", "deployed", "events", "extra", "retained"]) {
  /** Runs an agent that changes all of its files. */
  const runOn = async (content: Uint8Array) => {
    const disk = new SimDisk();
    disk.replace(content);
    const config = { checks: [{ tags: { web: "80" }, command: "true" }], event_handlers: ["user:v=true"] };
    const { agent, platform, log } = await start(config, {}, { [`/s.${suffix}`]: disk });
    agent.userEvent("v", encodeText("1"), true);
    await pass(platform, 5_000);
    agent.shutdown();
    return { content: disk.content, isRefused: FOREIGN.test(log()) };
  };

  Deno.test(`an agent leaves the user's SNAPSHOT.${suffix} alone, and says so`, async () => {
    const content = encodeText('{"checks": []}\n');
    deepEqual(await runOn(content), { content, isRefused: true });
  });

  Deno.test(`an agent uses its own SNAPSHOT.${suffix}, even if a crash has cut or zeroed it`, async () => {
    const { content } = await runOn(new Uint8Array());
    ok(content.length > 0);
    for (const left of [content, content.subarray(0, 3), new Uint8Array(content.length)]) {
      equal((await runOn(left)).isRefused, false);
    }
  });
}
