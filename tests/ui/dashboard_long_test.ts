/** The verdict of the dashboard about real agents. It is "No problems found" only if the machine lets them run. */
import { commandAt, withAgents } from "../lab/agents.ts";
import { testDashboard, withDashboard } from "./live_page.ts";

/** For a minute after some pings were lost, the verdict is "There may be a problem". Then the page must ask again. */
const ALL_CLEAR_LIMIT = { timeout: 150_000 };

testDashboard(
  "finds no problem among ten agents, even after one fails and returns",
  (ours) =>
    withAgents(async (start) => {
      const begin = (index: number) =>
        start({
          binary: ours,
          name: `host-${index}`,
          host: `127.0.73.1${index}`,
          args: index === 0 ? [] : ["-join=127.0.73.10"],
        });
      const first = await begin(0);
      const others = await Promise.all([1, 2, 3, 4, 5, 6, 7, 8, 9].map(begin));
      await withDashboard(ours, [`-rpc-addr=${first.rpc}`], async (page) => {
        // On a busy machine, the agents really pause, and the doctor says so for ten minutes.
        const findings = page.locator(".finding");
        const pauses = "process-paused";
        const noProblems = async () => {
          await page.getByText("No problems found").or(findings.filter({ hasText: pauses })).first().waitFor(
            ALL_CLEAR_LIMIT,
          )
            .catch(async (cause) => {
              throw new Error(await commandAt(ours, first, "doctor").catch(String), { cause });
            });
          await findings.filter({ hasNotText: pauses }).first().waitFor({ state: "detached" });
        };
        await noProblems();
        await page.getByRole("button", { name: "All 10" }).waitFor();
        await others[2]!.kill();
        await page.locator(".finding.is-error").filter({ hasText: "host-3" }).waitFor();
        await begin(3);
        await noProblems();
      });
    }),
);
