/** Tests the dashboard of the compiled program in Chromium, with real agents. */
import { rejects } from "../support/assert.ts";
import { commandAt, eventually, membersOf, PATIENCE_MS, withAgents } from "../lab/agents.ts";
import { testDashboard, withDashboard } from "./live_page.ts";

const NETWORK = "127.0.73";

testDashboard("shows failed members, leaves, events, queries and findings as they happen", async (ours) => {
  await withAgents(async (start) => {
    const join = `-join=${NETWORK}.10`;
    const spec = (index: number) => ({ binary: ours, name: `host-${index}`, host: `${NETWORK}.1${index}` });
    const first = await start(spec(0));
    const others = await Promise.all([1, 2, 3, 4].map((index) => {
      return start({ ...spec(index), args: [join, "-event-handler=user:install=cat; exit 3"] });
    }));
    await withDashboard(ours, [`-rpc-addr=${first.rpc}`], async (page) => {
      const row = (name: string, status: string) =>
        page.getByRole("row").filter({ hasText: name }).filter({ hasText: status }).waitFor();
      const log = (text: RegExp) =>
        page.getByRole("region", { name: "Timeline" }).getByRole("listitem").filter({ hasText: text })
          .waitFor();

      await page.getByRole("button", { name: "All 5" }).waitFor();

      await rejects(commandAt(ours, first, "rollout", "-node=host-1", "install", "v2"), /1 failed/);
      await others[2]!.kill();
      await commandAt(ours, others[3]!, "leave");
      const payload = "<img src=//example.com/x onerror=alert(1)>";
      await commandAt(ours, first, "event", "deploy", payload);
      await commandAt(ours, first, "query", "uptime");
      await Promise.all([
        row("host-3", "Failed"),
        row("host-4", "Left"),
        log(/host-3 failed/),
        log(/host-4 left/),
        log(/Event deploy\s*<img src/),
        log(/Query uptime/),
        // The page shows the reason once: the doctor's finding has it, so the rollout does not repeat it.
        page.locator(".rollout.has-failed li", { hasText: /host-1failed/ }).waitFor(),
        page.locator(".finding", { hasText: "rollout-failed" }).filter({ hasText: /exit status 3: v2/ })
          .waitFor(),
        // A diagnosis that runs while the agent ends has other findings about it. Then the page asks again.
        page.locator(".finding.is-error").filter({ hasText: "host-3" }).filter({ hasText: "process-ended" })
          .waitFor(),
      ]);

      // The history drops a failure that no majority has recorded.
      for (const { rpc } of [first, others[0]!, others[1]!]) {
        await eventually(
          `${rpc} lists host-3 as failed`,
          PATIENCE_MS,
          async () =>
            (await membersOf(ours, rpc)).some(({ name, status }) => name === "host-3" && status === "failed"),
          250,
        );
      }
      await start({ ...spec(3), args: [join] });
      await row("host-3", "Alive");
      await page.getByRole("gridcell", { name: "host-3", exact: true }).click();
      const history = page.getByRole("complementary", { name: "Member host-3" }).getByRole("listitem");
      await history.filter({ hasText: "Failed" }).first().waitFor();
      await history.filter({ hasText: "Joined" }).first().waitFor();
    });
  });
});

testDashboard("asks for the token, and reconnects after the agent restarts", async (ours) => {
  const config = await Deno.makeTempFile({ suffix: ".json" });
  await Deno.writeTextFile(config, JSON.stringify({ rpc_auth: "sekret" }));
  const spec = { binary: ours, name: "a", host: `${NETWORK}.30`, args: [`-config-file=${config}`] };
  await withAgents(async (start) => {
    const agent = await start(spec);
    await withDashboard(ours, [`-rpc-addr=${agent.rpc}`, "-rpc-auth=sekret"], async (page) => {
      const field = page.getByLabel("RPC token");
      await field.fill("wrong");
      await page.getByRole("button", { name: "Open" }).click();
      await page.getByText("Invalid token").waitFor();
      await page.locator("#token:focus").waitFor();
      await page.keyboard.type("sekret");
      await page.keyboard.press("Enter");
      await page.getByText("Live", { exact: true }).waitFor();
      await agent.kill();
      await page.getByText("Disconnected").waitFor();
      await start(spec);
      await page.getByText("Live", { exact: true }).waitFor();
    });
  });
  await Deno.remove(config);
});

testDashboard("says what to do if the agent starts to require a token", async (ours) => {
  const config = await Deno.makeTempFile({ suffix: ".json" });
  await Deno.writeTextFile(config, JSON.stringify({ rpc_auth: "sekret" }));
  const spec = { binary: ours, name: "a", host: `${NETWORK}.31` };
  await withAgents(async (start) => {
    const agent = await start(spec);
    await withDashboard(ours, [`-rpc-addr=${agent.rpc}`], async (page) => {
      await page.getByText("Live", { exact: true }).waitFor();
      await agent.kill();
      await start({ ...spec, args: [`-config-file=${config}`] });
      await page.getByText("The agent now requires a token. Restart 'serf ui' with").waitFor();
    });
  });
  await Deno.remove(config);
});
