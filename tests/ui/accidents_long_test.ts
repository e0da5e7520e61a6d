/** Tests in Chromium what the dashboard says when real agents die, hang and restart. */
import type { Page } from "playwright-core";
import {
  commandAt,
  eventually,
  membersOf,
  PATIENCE_MS,
  runCommand,
  type RunningAgent,
  withAgents,
} from "../lab/agents.ts";
import { deepEqual, equal, match, ok, rejects } from "../support/assert.ts";
import { RunningChild } from "../support/running_child.ts";
import { testDashboard, withDashboard } from "./live_page.ts";

/** It fails like Node.js, with the cause above a stack trace. */
const DEPLOY = `#!/bin/sh
read -r version
case $version in
  bad*) echo "Error: no module named $version"; seq -f '    at frame %g' 6; echo Node.js v20; exit 1 ;;
  half) test "$SERF_SELF_NAME" = web1 ;;
  slow) test "$SERF_SELF_NAME" = web1 || sleep 5 ;;
esac`;

interface Cluster {
  /** Starts or restarts a host such as web1, with a snapshot but without a history file. */
  start(index: number): Promise<RunningAgent>;
  /** The check of a host passes unless this directory has a file with its name. */
  readonly directory: string;
  readonly web: RunningAgent[];
}

function testCluster(name: string, use: (page: Page, cluster: Cluster, ours: string) => Promise<void>): void {
  testDashboard(name, (ours) =>
    withAgents(async (begin) => {
      const directory = await Deno.makeTempDir();
      await Deno.writeTextFile(`${directory}/deploy`, DEPLOY, { mode: 0o755 });
      const web: RunningAgent[] = [];
      const start = async (index: number) => {
        const [name, path] = [`web${index}`, `${directory}/${index}.json`];
        const config = {
          snapshot_path: `${directory}/${index}.snapshot`,
          retry_join: ["127.0.73.51", "127.0.73.52"],
          checks: [{
            name: "site",
            tags: { web: "up" },
            command: `test ! -e ${directory}/${name}`,
            interval: "1s",
          }],
          event_handlers: [{ events: ["user:deploy"], command: `${directory}/deploy`, retained: true }],
        };
        await Deno.writeTextFile(path, JSON.stringify(config));
        const env = { PATH: "/usr/bin:/bin" };
        return web[index] = await begin({
          binary: ours,
          name,
          host: `127.0.73.5${index}`,
          args: [`-config-file=${path}`],
          env,
        });
      };
      for (const index of [1, 2, 3]) await start(index);
      await withDashboard(ours, [`-rpc-addr=${web[1].rpc}`], async (page) => {
        await page.locator(".service", { hasText: "3 of 3" }).waitFor();
        await use(page, { start, directory, web }, ours);
      });
      await Deno.remove(directory, { recursive: true }).catch(() => {});
    }));
}

const timeline = (page: Page, text: RegExp) => page.locator(".timeline li").filter({ hasText: text });

async function untilStatus(
  ours: string,
  { rpc }: RunningAgent,
  member: string,
  wanted = "failed",
): Promise<void> {
  await eventually(
    `${member} is ${wanted}`,
    PATIENCE_MS,
    async () => (await membersOf(ours, rpc)).some(({ name, status }) => name === member && status === wanted),
    250,
  );
}

async function panelOf(page: Page, name: string): Promise<string> {
  await page.getByRole("gridcell", { name, exact: true }).click();
  return (await page.getByRole("complementary", { name: `Member ${name}` }).innerText()).replace(/\s+/g, " ");
}

testCluster(
  "a dead host and the history survive a restart of the page's agent",
  async (page, { start, web }, ours) => {
    // Findings are withheld, so only the page itself can know of the failure.
    await page.route(
      "**/v1/findings",
      (route) => route.fulfill({ json: { findings: [], writtenAtMs: Date.now() } }),
    );
    await web[3].kill();
    await page.locator(".row.is-failed").waitFor();
    ok(!(await page.locator(".findings h2").innerText()).includes("No problems"));
    await page.unroute("**/v1/findings");
    await untilStatus(ours, web[2], "web3");
    await web[1].kill();
    await untilStatus(ours, web[2], "web1");
    await commandAt(ours, web[2], "event", "missed", "payload");
    // The page treats two sightings within 5 s as one event anyway.
    await new Promise((resolve) => setTimeout(resolve, 12_000));
    await start(1);

    await page.locator(".finding.is-error", { hasText: /web3 .* has failed.*member-failed/s }).waitFor();
    await page.locator(".service", { hasText: "2 of 3" }).waitFor();
    await rejects(commandAt(ours, web[1], "doctor"), /web3 \(127\.0\.73\.53:7946\) has failed/);
    match(await commandAt(ours, web[1], "services"), /web +2 of 3 +web3 is down/);
    deepEqual((await membersOf(ours, web[1].rpc)).map(({ name }) => name).sort(), ["web1", "web2"]);

    await timeline(page, /Event missed/).first().waitFor();
    await commandAt(ours, web[2], "event", "later");
    await timeline(page, /Event later/).first().waitFor();
    deepEqual(
      await Promise.all([/Event missed/, /Event later/].map((text) => timeline(page, text).count())),
      [1, 1],
    );
    match(await panelOf(page, "web3"), /Failed 1 time/);
    match(await panelOf(page, "web1"), /Failed 1 time/);
    const { startedAtMs } = JSON.parse(await commandAt(ours, web[1], "status", "-format=json"));
    match(await panelOf(page, "web2"), /Alive ?for at least /);
    equal(await page.locator(".row", { hasText: "web2" }).locator(".since").innerText(), "\u2013");
    const joins = await page.locator(".member li", { hasText: "Joined" }).locator("time")
      .evaluateAll((times) => times.map(({ dateTime }) => Date.parse(dateTime)));
    deepEqual(joins.filter((atMs) => atMs >= startedAtMs), []);

    equal((await runCommand(ours, ["force-leave", `-rpc-addr=${web[1].rpc}`, "web3"])).stderr, "");
    await page.locator(".service", { hasText: "2 of 2" }).waitFor();
  },
);

testCluster(
  "what happens while the page's agent hangs is shown once, at its true time",
  async (page, { web }, ours) => {
    Deno.kill(web[1].pid, "SIGSTOP");
    let resumedMs: number;
    try {
      await commandAt(ours, web[2], "event", "missed", "payload");
      await web[3].kill();
      await untilStatus(ours, web[2], "web3");
      await page.getByText(/^Disconnected/).waitFor();
      // The page treats two sightings within 10 s as one anyway.
      await new Promise((resolve) => setTimeout(resolve, 12_000));
      await page.evaluate(() =>
        new MutationObserver(() => {
          if (
            document.querySelector(".page:not(.is-old) .service")?.textContent.includes("are healthy")
          ) globalThis.wasHealthy = true;
        }).observe(document.body, { subtree: true, characterData: true, childList: true, attributes: true })
      );
    } finally {
      resumedMs = Date.now();
      Deno.kill(web[1].pid, "SIGCONT");
    }
    await page.locator(".service", { hasText: "2 of 3" }).waitFor();
    equal(await page.evaluate("globalThis.wasHealthy"), undefined);
    for (const text of [/web3 failed|members failed: .*web3/, /Event missed/]) {
      await eventually(`${text} is shown once, before the agent resumed`, PATIENCE_MS, async () => {
        const times = await timeline(page, text).locator("time").evaluateAll((all) =>
          all.map(({ dateTime }) => Date.parse(dateTime))
        );
        return times.length === 1 && times[0] < resumedMs;
      }, 500);
    }
  },
);

testCluster(
  "a failed rollout does not return when the leader of its fix restarts",
  async (page, { start, web }, ours) => {
    await commandAt(ours, web[2], "rollout", "-observe=0", "deploy", "v1");
    await rejects(commandAt(ours, web[2], "rollout", "-observe=0", "deploy", "bad"));
    await page.locator(".rollout.has-failed").waitFor();
    await commandAt(ours, web[1], "rollback", "-observe=0", "deploy");
    await web[3].kill();
    await untilStatus(ours, web[2], "web3");
    await web[1].kill();
    await start(1);
    await untilStatus(ours, web[1], "web2", "alive");
    await page.reload();
    await page.locator(".absent", { hasText: "Down: web3" }).waitFor();
    await page.locator(".versions li", { hasText: /web1Rolled back to it .* web1/ }).waitFor();
    await page.locator(".versions li", { hasText: /web2\d.* ago, .* web2/ }).waitFor();
    equal(await page.locator(".rollout").count(), 0);
  },
);

testCluster(
  "rollouts: their output, their end, and advice that the command accepts",
  async (page, { web, directory }, ours) => {
    const rollOut = (...args: string[]) =>
      commandAt(ours, web[2], "rollout", "-observe=0", "deploy", ...args);
    await rollOut("v1");
    await timeline(page, /web2 rolled out .?deploy/).waitFor();

    await rejects(rollOut("bad1"), /To go back, run: serf rollback deploy/);
    await page.locator(".rollout", { hasText: /no module named bad1.*frame 6.*Node\.js v20/ }).waitFor();
    equal(await page.locator(".rollout samp", { hasText: "frame 6" }).innerText(), "    at frame 6");
    await page.locator(".rollout .advice", { hasText: "To roll back, run serf rollback deploy" }).waitFor();

    await rollOut("v2");
    await Deno.writeTextFile(`${directory}/web3`, "");
    await page.locator(".service", { hasText: "2 of 3" }).waitFor();
    await Deno.remove(`${directory}/web3`);
    await page.locator(".service", { hasText: "3 of 3" }).waitFor();
    await eventually("the panels have the failures", PATIENCE_MS, async () => {
      await page.reload();
      await timeline(page, /rolled out/).first().waitFor({ state: "attached" });
      return /The check .?site.? failed on web3/.test(await panelOf(page, "web3")) &&
        /failed on web1.*exit status 1/.test((await panelOf(page, "web1")).split("History")[1]);
    }, 2_000);
  },
);

testCluster("a rollback that the command would refuse is not suggested", async (page, { web }, ours) => {
  const rollOut = (...args: string[]) => commandAt(ours, web[2], "rollout", "-observe=0", ...args);
  await rollOut("deploy", "v1");
  await rejects(rollOut("deploy", "half"));
  await rejects(rollOut("-node=web1", "deploy", "bad"), /would refuse/);
  await page.locator(".rollout .advice", { hasText: /^A rollback would be refused: .*half/ }).waitFor();
  await page.locator(".finding", { hasText: /A rollback would be refused: .*half/ }).waitFor();
  equal(await page.locator("code", { hasText: /^serf rollback deploy$/ }).count(), 0);
});

testCluster(
  "hosts that a killed leader left with different versions are a problem",
  async (page, { start, web, directory }, ours) => {
    await start(4);
    await untilStatus(ours, web[4], "web3", "alive");
    await commandAt(ours, web[3], "rollout", "-observe=0", "deploy", "v1");
    const flags = [`-rpc-addr=${web[3].rpc}`, "-observe=0"];
    const rollout = new RunningChild(ours, ["rollout", ...flags, "deploy", "slow"], "/tmp");
    await page.locator(".rollout", { hasText: /deploy slow.*web1ok/ }).waitFor();
    await web[3].kill();
    await rollout.kill();
    // The leader returns without its records, so no member knows that the rollout was interrupted.
    for (const { name } of Deno.readDirSync(directory)) {
      if (name.startsWith("3.snapshot")) await Deno.remove(`${directory}/${name}`, { recursive: true });
    }
    await start(3);
    await page.locator(".finding", { hasText: "versions-differ" }).waitFor();
  },
);
