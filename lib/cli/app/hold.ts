/** Implements `serf app hold`, which returns when an application's workers may start after a boot. */
import { parseAppName } from "../../app/app.ts";
import type { Clock } from "../../base/ports.ts";
import type { Platform } from "../../platform/platform.ts";
import type { AgentReport } from "../../report/report.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { sleep, waitAtMost } from "../../support/timing.ts";
import type { CommandContext } from "../command.ts";
import { connectToAgent } from "../rpc_options.ts";

/** How long to wait for an agent that is down or cannot reach its cluster. It leaves time to start within a minute. */
const DOUBT_MS_MAX = 45_000;
const POLL_MS = 500;

export async function hold(context: CommandContext<Platform>, name: string): Promise<number> {
  const { clock, ui } = context.platform;
  const app = parseAppName(name);
  ui.out(`Holding the workers of ${app} until this host has caught up\n`);
  // The agent logs every connection, so keep one open.
  let client: RpcClient | undefined;
  const isCertain = await awaitCatchUp(app, clock, async () => {
    try {
      client ??= await connectToAgent(context);
      await client.accepted;
      return await client.report();
    } catch (error) {
      client?.close();
      client = undefined;
      throw error;
    }
  });
  client?.close();
  ui.out(
    `Starting the workers${isCertain ? "" : ", although the agent is down or cannot reach its cluster"}\n`,
  );
  return 0;
}

/** A catch-up can take as long as its build. @returns false if the agent could not tell whether one is needed. */
export async function awaitCatchUp(
  app: string,
  clock: Pick<Clock, "arm" | "disarm" | "nowMs">,
  ask: () => Promise<AgentReport>,
): Promise<boolean> {
  for (let endMs = clock.nowMs() + DOUBT_MS_MAX; clock.nowMs() < endMs; await sleep(clock, POLL_MS)) {
    let state = "unknown" as ReturnType<typeof stateOf>;
    const asked = ask().then((report) => state = stateOf(app, report), () => {});
    await waitAtMost(clock, asked, endMs - clock.nowMs());
    if (state === "done") return true;
    if (state === "behind") endMs = clock.nowMs() + DOUBT_MS_MAX;
  }
  return false;
}

function stateOf(app: string, report: AgentReport): "done" | "behind" | "unknown" {
  const { pendingCatchUps = [], isUnsynced, aliveCount, joinFault, rejoinFault } = report;
  const isPending = pendingCatchUps.includes(app);
  if (!isUnsynced) return isPending ? "behind" : "done";
  const isOnlyHost = aliveCount === 1 && joinFault === undefined && rejoinFault === undefined;
  return isOnlyHost && !isPending ? "done" : "unknown";
}
