/** Changes an application's environment variables, by rolling out its running version with an edited `.env`. */
import { editEnvFile, type VariableChanges } from "../../app/variables.ts";
import { encodeText } from "../../base/byte_text.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import { ENV_FILE, SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import { rolloutCommand } from "../../deploy/model/advised_command.ts";
import type { RunGroup } from "../../deploy/model/inventory.ts";
import type { Outcome } from "../../deploy/model/outcome.ts";
import type { RolloutPlan } from "../../deploy/model/progress.ts";
import { versionText } from "../../deploy/model/run_text.ts";
import { identityOf, meantBy } from "../../deploy/model/version_identity.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { type CommandContext, CommandFailure, orFail } from "../command.ts";
import { announce, leadUploadedRollout, type Request } from "../deploy/lead_rollout.ts";
import { readRequest } from "../deploy/option_flags.ts";
import { printable } from "../output.ts";
import { withClient } from "../rpc_options.ts";
import { requireSupportedAgent } from "../supported_agent.ts";
import { askForIdleApp, groupsOf, payloadIn, versionsText } from "./current_runs.ts";
import { withRestartHints } from "./restart_hints.ts";

const BY_HAND = "'serf rollout -keep-files -file=.env'";

/** What this host knows about the application. */
export interface LocalApp {
  readonly name: string;
  /** This host's copy of `.env`, which the application may have altered. */
  readonly envFile: Uint8Array;
  readonly needsSignature: boolean;
}

export function rollOutChanges(
  context: CommandContext,
  app: LocalApp,
  changes: VariableChanges,
): Promise<number> {
  const { ui } = context.platform;
  const { name } = app;
  return withClient(context, async (client) => {
    const agent = await requireSupportedAgent(client, "Error querying agent");
    // A version stands for its payload. The other hosts must have the same one.
    const version = agent.deployed?.find((each) => each.name === name)?.version ?? "";
    await announce(client, { ...readRequest(context), name, payload: encodeText(version) });
    const run = await sharedRun(context, client, name);
    const base = {
      ...readRequest(context),
      name,
      payload: payloadIn(run),
      keepFiles: true,
      keepFrom: run.files,
    };
    const { bytes, changed } = editEnvFile(await sentEnvFile(client, app, base), changes);
    for (const [key, value] of changes) {
      if (!changed.includes(key)) {
        ui.out(`${key} ${value === undefined ? "is not set" : "already has that value"}\n`);
      }
    }
    if (changed.length === 0) return 0;
    ui.out(
      printable`${base.dryRun ? "Would change" : "Changing"} ${changed.join(", ")} in ${name} ${
        versionText(run)
      }\n`,
    );
    if (!run.isRetained) ui.err(notRetainedText(name, run));
    const request = { ...base, autoRollback: true, retain: run.isRetained };
    await upload(client, request, bytes);
    const closingNote = closingNoteFor.bind(undefined, name, run);
    return await leadUploadedRollout({ ...context, reword: withRestartHints, closingNote }, client, request);
  });
}

/** After a failed rollback there is no note, so that the advice on finishing it remains the last line. */
function closingNoteFor(
  name: string,
  edited: RunGroup,
  { hasFailure, notStarted }: Outcome,
  back?: Outcome,
  plan?: RolloutPlan,
): string | undefined {
  if (!hasFailure && notStarted.length === 0) {
    return "Note: other copies of .env are now outdated, and sending one would undo this change. " +
      "In your next rollout, use -keep-files instead of -file=.env";
  }
  if (back === undefined || back.exitCode === 1) return undefined;
  // If the edited version had never worked, the rollback goes further back.
  if (!returnsTo(plan, [edited])) {
    return "The change failed, and the rollback target was an earlier version, with its own variables. " +
      `Before you try again, run: serf deployed ${name}`;
  }
  const where = back.exitCode === 0 ? "" : " on the reachable hosts";
  return `The change failed and was undone${where}. Fix the error above, and try again`;
}

/** A first deployment that failed for lack of a variable is not retained, even though it was sent with `-retain`. */
function notRetainedText(name: string, run: RunGroup): string {
  const command = rolloutCommand(["-retain", "-skip-current", "-keep-files"], name, run) ??
    "serf rollout -retain";
  return printable`This version is not retained, so new hosts won't get it. To retain it afterwards, run: ${command}\n`;
}

async function sharedRun(context: CommandContext, client: RpcClient, name: string): Promise<RunGroup> {
  const app = await askForIdleApp(client, name);
  const groups = groupsOf(app, app.hosts.filter(({ run }) => run).map(({ member }) => member));
  if (groups.length === 1) return groups[0]!.run!;
  const advice = await undoesOnlyFiles(context, client, name, groups.map(({ run }) => run!))
    ? `. If the last rollout was an interrupted 'serf app env', run \`serf rollback ${name}\`, and then repeat the change`
    : "";
  throw new CommandFailure(
    printable`The hosts have different versions: ${versionsText(groups)}. ` +
      `Finish or roll back the last rollout, or send each group its own file with ${BY_HAND} and -node${advice}`,
  );
}

/**
 * True if the hosts differ only in their files, and a dry run shows that a rollback would return to one of these
 * versions. If the edited version had never worked, a rollback would go further back.
 */
async function undoesOnlyFiles(
  context: CommandContext,
  client: RpcClient,
  name: string,
  runs: readonly RunGroup[],
): Promise<boolean> {
  if (runs.some(({ version }) => version !== runs[0]!.version)) return false;
  const request = { ...readRequest(context), name, version: undefined, dryRun: true };
  const plan = await client.ask("rollback", request).catch(() => undefined);
  return returnsTo(plan, runs);
}

/** True if the plan's only rollback target is one of `runs`. */
function returnsTo(plan: RolloutPlan | undefined, runs: readonly RunGroup[]): boolean {
  const target = plan?.wayBack;
  return target !== undefined && !target.others?.length &&
    meantBy(target.to.version, runs.map(identityOf)).length > 0;
}

/** Returns `.env` as it was sent. A dry run lets the leader compare this host's copy with the version's own file. */
async function sentEnvFile(
  client: RpcClient,
  app: LocalApp,
  base: Request & { payload: Uint8Array },
): Promise<Uint8Array> {
  const request = { ...base, dryRun: true };
  const preview = async () =>
    (await orFail("Error planning 'serf rollout -keep-files'", client.ask("rollout", request))).kept;
  const kept = await preview();
  if (app.needsSignature || kept?.names.includes(SIGNATURE_FILE)) {
    throw new CommandFailure(
      `${app.name} requires signatures. Edit and sign .env, then send it with ${BY_HAND} and -file=${SIGNATURE_FILE}`,
    );
  }
  if (!kept?.names.includes(ENV_FILE)) return NO_BYTES;
  await upload(client, request, app.envFile);
  if ((await preview())?.isUnchanged) return app.envFile;
  throw new CommandFailure(
    "This host's copy of .env differs from the file that was sent. " +
      `Try another host, or review the output of 'serf app env ${app.name}' and send it with ${BY_HAND}`,
  );
}

/** One request is enough, because `.env` is smaller than a piece. */
async function upload(client: RpcClient, { name, dryRun }: Request, content: Uint8Array): Promise<void> {
  const prefix = `Error sending ${ENV_FILE}`;
  await orFail(
    prefix,
    client.ask("upload-begin", { files: [{ name: ENV_FILE, bytes: content.length }], name, dryRun }),
  );
  await orFail(prefix, client.ask("upload", { name: ENV_FILE, content }));
}
