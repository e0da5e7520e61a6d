/** Detects a join that succeeded without adding a member, because the other host has the same name. */
import type { Clock } from "../base/ports.ts";
import type { RpcClient } from "../rpc/rpc_client.ts";
import { sleep, waitAtMost } from "../support/timing.ts";
import { isHashicorp } from "./diagnostics/agent_reports.ts";
import { printable } from "./output.ts";

/** The agent records a conflict only once the other host has answered a ping, which follows the join. */
const WAIT_MS_MAX = 500;
const POLL_MS = 50;

/**
 * Never fails, because the join itself succeeded.
 * @param startMs when the join began. Earlier conflicts belong to other joins.
 * @returns undefined if the agent knows other members, reports no conflict in time, or cannot be asked.
 */
export async function nameConflictWarning(
  client: RpcClient,
  clock: Clock,
  startMs: number,
): Promise<string | undefined> {
  const endMs = clock.nowMs() + WAIT_MS_MAX;
  let warning: string | undefined;
  const poll = async () => {
    const stats = await client.stats();
    if (isHashicorp(stats) || stats.get("serf")?.get("members") !== "1") return;
    for (;;) {
      const { name, writtenAtMs, nameConflicts } = await client.report();
      // Compare ages, because the agent's clock may differ from ours.
      const conflict = nameConflicts.find((each) =>
        each.name === name && writtenAtMs - each.atMs <= clock.nowMs() - startMs
      );
      if (conflict !== undefined) warning = warningText(name, conflict.addresses[1]!);
      if (conflict !== undefined || clock.nowMs() + POLL_MS >= endMs) return;
      await sleep(clock, POLL_MS);
    }
  };
  await waitAtMost(clock, poll().catch(() => {}), WAIT_MS_MAX);
  return warning;
}

function warningText(name: string, address: string): string {
  return printable`Warning: the host at ${address} is also named '${name}', so it was not added as a member. ` +
    "Restart one of the two agents with another name, using -node or 'node_name', and join again";
}
