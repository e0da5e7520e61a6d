/** An agent or a member of the library whose state files are deleted, in virtual time. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { Agent } from "../../../lib/agent/agent.ts";
import type { CommandLine } from "../../../lib/agent/config/agent_config.ts";
import { readSettings, resolveConfig } from "../../../lib/agent/config/config_validate.ts";
import { AgentLogger } from "../../../lib/agent/log/agent_logger.ts";
import { NO_BYTES } from "../../../lib/base/bytes.ts";
import { LogLevel } from "../../../lib/base/ports.ts";
import { startMember } from "../../../lib/library/member.ts";
import type { MissingPart, StorageOptions } from "../../../lib/platform/platform.ts";
import { SimProcess } from "../../../lib/sim/sim_process.ts";
import { FakePlatform, inTime, settle } from "../../support/fakes/platform.ts";

const FILES = ["/h", "/s", "/s.deployed", "/s.events", "/s.extra", "/s.retained"];

/** Treats deleted files as `FileStorage` does. */
class Host extends FakePlatform {
  readonly missing = new Map<string, MissingPart>();
  readonly lines: string[] = [];
  override clock = new SimProcess(this.simClock);
  /** The number of times that a path was looked up. */
  lookups = 0;
  lookupStall: Promise<void> | undefined;

  override async openStorage(path: string, options?: StorageOptions) {
    const storage = await super.openStorage(path);
    const write = storage.write.bind(storage);
    return Object.assign(storage, {
      findMissing: async () => (this.lookups++, await this.lookupStall, this.missing.get(path)),
      write: (mode, bytes, done) => {
        if (mode !== "replace" || !this.missing.has(path)) return write(mode, bytes, done);
        if (!options!.mayRecreate!()) return done();
        write(mode, bytes, (error) => (error ?? this.missing.delete(path), done(error)));
      },
    });
  }

  delete(paths = FILES, part: MissingPart = "file"): void {
    for (const path of paths) {
      this.missing.set(path, part);
      this.disks.get(path)!.content = NO_BYTES;
    }
  }

  text(path: string): string {
    return new TextDecoder().decode(this.disks.get(path)!.content);
  }

  async pass(seconds: number): Promise<void> {
    for (let i = 0; i < seconds; i++) {
      this.simClock.runFor(1_000);
      await settle();
    }
  }
}

async function create(flags: CommandLine = {}, host = new Host()) {
  const paths = { snapshotPath: "/s", historyPath: "/h" };
  const settings = readSettings({ nodeName: "a", bind: "10.1.0.1", ...paths, ...flags }, host, () => {});
  const logger = new AgentLogger(host.clock, LogLevel.warn, (line) => host.lines.push(line));
  logger.openGate();
  const agent = await Agent.create(await resolveConfig(settings, host, () => {}), host, logger);
  agent.handlers.resume();
  await host.pass(1);
  return { agent, host };
}

Deno.test("Deleted state files are written again within a minute, with one warning each", async () => {
  const { host } = await create();
  for (const round of [1, 2]) {
    host.delete();
    await host.pass(59);
    deepEqual([host.missing.size, host.lines.length], [0, round * FILES.length]);
    await host.pass(2);
  }
  match(host.lines[0]!, /\[WARN\] agent: \/h was deleted, so it is being written again\. Keep it in/);
  match(host.text("/s"), /^alive: a 10.1.0.1:7946\n/);
  match(host.text("/s.events"), /^serf-events 1\n.*"node":"a"/);
  match(host.text("/s.deployed"), /^serf-deployed 1\n.*"node":"a"/);
  match(host.text("/h"), /"started"/);
});

Deno.test("Files that are present are rarely looked up, and are not written again", async () => {
  const { host } = await create();
  const replacements = () => FILES.map((path) => host.disks.get(path)!.replacements);
  const before = replacements();
  await host.pass(120);
  deepEqual([replacements(), host.lines], [before, []]);
  ok(host.lookups <= 3 * FILES.length, `${host.lookups}`);
});

Deno.test("A file that is missing for only a few seconds, as during a restore, is left alone", async () => {
  const { host } = await create();
  for (let round = 0; round < 10; round++) {
    host.delete(["/s"]);
    await host.pass(9);
    host.missing.clear();
    await host.pass(12);
  }
  deepEqual([host.text("/s"), host.lines], ["", []]);
});

Deno.test("No file is recreated once the agent is leaving, even if its last attempt failed", async () => {
  const { agent, host } = await create();
  host.disks.get("/s")!.capacityBytes = 0;
  host.delete(["/s"]);
  await host.pass(60);
  host.delete();
  await inTime(host, agent.leave());
  host.disks.get("/s")!.repair();
  host.lines.length = 0;
  await host.pass(60);
  agent.shutdown();
  deepEqual([host.missing.size, host.lines], [FILES.length, []]);
  equal(host.clock.armedCount, 0);
});

Deno.test("On a full disk, a deleted snapshot is reported, and written when there is space", async () => {
  const { agent, host } = await create();
  host.disks.get("/s")!.capacityBytes = 0;
  host.delete(["/s"]);
  await host.pass(100);
  deepEqual(host.lines.map((line) => /was deleted|no space/.exec(line)?.[0]), [
    "was deleted",
    "no space",
    "no space",
  ]);
  match(agent.serf.snapshotFault!.text, /no space left/);
  host.disks.get("/s")!.repair();
  await host.pass(30);
  deepEqual([host.missing.size, agent.serf.snapshotFault], [0, undefined]);
});

async function withRunningHandler() {
  const { agent, host } = await create({ eventHandlers: ["user=purge"] });
  await host.pass(30);
  agent.userEvent("purge", null, false);
  await host.pass(5);
  equal(host.scripts.length, 1);
  host.lines.length = 0;
  host.delete();
  return host;
}

Deno.test("Files stay deleted while a handler runs, and long enough afterwards to stop the agent", async () => {
  const host = await withRunningHandler();
  await host.pass(113);
  host.scripts[0]!.end();
  await host.pass(9);
  deepEqual([host.missing.size, host.lines], [FILES.length, []]);
  await host.pass(12);
  equal(host.missing.size, 0);
});

Deno.test("While a handler runs, the saved health checks are refreshed unless their file was deleted", async () => {
  const host = new Host();
  host.files.set("/c.json", JSON.stringify({ checks: [{ tags: { web: "80" }, tcp: "127.0.0.1:80" }] }));
  const { agent } = await create({ eventHandlers: ["user=work"], configPaths: ["/c.json"] }, host);
  agent.userEvent("work", null, false);
  await inTime(host, agent.hostServices.drain(true));
  await host.pass(30);
  const before = host.text("/s.checks");
  await host.pass(61);
  ok(host.text("/s.checks") !== before);
  host.delete(["/s.checks"]);
  await host.pass(130);
  equal(host.missing.size, 1);
  host.scripts[0].end();
  await host.pass(21);
  match(host.text("/s.checks"), /drain/i);
});

Deno.test("A drain is saved while a handler runs, even if its file was deleted", async () => {
  const host = new Host();
  host.files.set("/c.json", JSON.stringify({ checks: [{ tags: { web: "80" }, tcp: "127.0.0.1:80" }] }));
  const { agent } = await create({ eventHandlers: ["user=work"], configPaths: ["/c.json"] }, host);
  agent.userEvent("work", null, false);
  await host.pass(5);
  equal(host.scripts.length, 1);
  host.delete(["/s.checks"]);
  await inTime(host, agent.hostServices.drain(true));
  equal(host.missing.size, 0);
  match(host.text("/s.checks"), /drain/i);
});

Deno.test("A hanging handler delays the recreation of deleted files by only ten minutes", async () => {
  const host = await withRunningHandler();
  await host.pass(590);
  equal(host.missing.size, FILES.length);
  await host.pass(30);
  equal(host.missing.size, 0);
});

Deno.test("A deleted directory is logged once and reported, and its files are recreated once it exists again", async () => {
  const { agent, host } = await create();
  const failed = () => agent.disk.failedWrites().map(({ path, error, isUnused }) => [path, error, isUnused]);
  host.delete(["/s"], "directory");
  await host.pass(45);
  deepEqual(failed(), []);
  await host.pass(5);
  deepEqual(failed(), [["/s", "no such file or directory", false]]);
  await host.pass(60);
  deepEqual([host.text("/s"), host.lines.length], ["", 1]);
  match(host.lines[0]!, /The directory of \/s was deleted.*Create the directory again/);
  host.missing.set("/s", "file");
  await host.pass(21);
  deepEqual([host.missing.size, failed()], [0, []]);
});

Deno.test("On a stalled disk, only one file lookup runs at a time, and no timer is left after shutdown", async () => {
  for (const stalls of ["lookups", "writes", "both"]) {
    const { agent, host } = await create();
    const { promise, resolve } = Promise.withResolvers<void>();
    if (stalls !== "writes") host.lookupStall = promise;
    if (stalls !== "lookups") host.disks.get("/s")!.stall();
    agent.userEvent("deploy", null, false);
    host.delete(["/s"]);
    await host.pass(100);
    if (stalls === "lookups") equal(host.lookups, 1);
    agent.shutdown();
    await inTime(host, agent.disk.finish());
    resolve();
    await settle();
    host.lookups = 0;
    await host.pass(60);
    deepEqual([host.lookups, host.clock.armedCount], [0, 0], stalls);
  }
});

Deno.test("If the snapshot path held some other file, that file is not recreated, but the history file is", async () => {
  const host = new Host();
  (await host.openStorage("/s")).write("append", new TextEncoder().encode("other text\n"), () => {});
  await create({}, host);
  host.delete(["/s", "/h"]);
  await host.pass(59);
  deepEqual([...host.missing.keys()], ["/s"]);
});

Deno.test("A library member recreates its deleted snapshot, but not when it leaves", async () => {
  const host = new Host();
  const options = { name: "a", bind: "10.1.0.1", snapshot: "/s", log: () => {} };
  const member = await inTime(host, startMember(options, host));
  host.delete(["/s"]);
  await host.pass(59);
  match(host.text("/s"), /^alive: a /);
  host.delete(["/s"]);
  host.disks.get("/s")!.capacityBytes = 0;
  await host.pass(59);
  host.disks.get("/s")!.repair();
  await inTime(host, member.leave());
  deepEqual([host.missing.size, host.clock.armedCount], [1, 0]);
});
