/** Finds out what an application's hosts run, for the commands that roll out the running version again. */
import { listNames } from "../../base/human_text.ts";
import { payloadOf } from "../../retained/entry.ts";
import type { RunGroup } from "../../deploy/model/inventory.ts";
import { versionText } from "../../deploy/model/run_text.ts";
import { identityKey, identityOf } from "../../deploy/model/version_identity.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { CommandFailure } from "../command.ts";
import { type AppState, askForApps } from "./app_state.ts";

const LISTED_MAX = 4;

/** Hosts that have the same version. */
interface VersionGroup {
  readonly members: readonly string[];
  readonly run: RunGroup | undefined;
}

/** @throws {CommandFailure} if a rollout is in progress, or if no host has a version. */
export async function askForIdleApp(client: RpcClient, name: string): Promise<AppState> {
  const { apps: [app], deployed } = await askForApps(client, name);
  if (deployed.rollouts.some(({ end }) => end === undefined)) {
    throw new CommandFailure(
      `A rollout of ${name} is in progress. Wait for it with: serf rollout -watch ${name}`,
    );
  }
  if (app!.hosts.some(({ run }) => run)) return app!;
  throw new CommandFailure(`No reachable host has a version of ${name}. Deploy one with 'serf rollout'`);
}

export function groupsOf({ hosts }: AppState, members: readonly string[]): VersionGroup[] {
  const runs = new Map(hosts.map(({ member, run }) => [member, run]));
  const keyOf = (member: string) => identityKey(identityOf(runs.get(member) ?? {}));
  return Array.from(
    Map.groupBy(members.toSorted(), keyOf).values(),
    (same) => ({ members: same, run: runs.get(same[0]!) }),
  );
}

export function versionsText(groups: readonly VersionGroup[]): string {
  return groups.slice(0, LISTED_MAX)
    .map(({ members, run }) => `${run ? versionText(run) : "none"} on ${listNames(members)}`).join("; ");
}

export function payloadIn({ payload }: RunGroup): Uint8Array {
  if (payload !== undefined) return payloadOf({ payload });
  throw new CommandFailure(
    "The running payload is too long to look up, or was not recorded. Pass it to 'serf rollout -keep-files' instead",
  );
}
