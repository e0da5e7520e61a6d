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
import { askForIdleApp, payloadIn } from "./current_runs.ts";
import { withRestartHints } from "./restart_hints.ts";

const BY_HAND = "'serf rollout -file=.env'";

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
    // A version stands for its payload.
    const version = agent.deployed?.find((each) => each.name === name)?.version ?? "";
    await announce(client, { ...readRequest(context), name, payload: encodeText(version) });
    const { run, isBuildRetained } = await ownRun(client, name, agent.name);
    const base = {
      ...readRequest(context),
      name,
      payload: payloadIn(run),
      keepFiles: true,
      keepFrom: run.files,
    };
    const sent = await sentEnvFile(client, app, { ...base, filterNodes: [agent.name] });
    const { bytes, changed } = editEnvFile(sent.bytes, changes);
    for (const [key, value] of changes) {
      if (!changed.includes(key)) {
        ui.out(`${key} ${value === undefined ? "is not set" : "already has that value"}\n`);
      }
    }
    const isRepeat = changed.length === 0;
    if (isRepeat && !sent.isUnfinished) return 0;
    const action = isRepeat
      ? `${base.dryRun ? "Would finish" : "Finishing"} the last change of ${ENV_FILE}`
      : `${base.dryRun ? "Would change" : "Changing"} ${changed.join(", ")}`;
    ui.out(printable`${action} in ${name} ${versionText(run)}\n`);
    if (!isBuildRetained) ui.err(notRetainedText(name, run));
    const request = { ...base, autoRollback: true, retain: run.isRetained, skipCurrent: isRepeat };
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
      "Omit -file=.env from your next rollout";
  }
  if (back === undefined || back.exitCode === 1) return undefined;
  // If the edited version had never worked, the rollback goes further back.
  if (!returnsTo(plan, edited)) {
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

/** The leader checks that the other hosts with this `.env` run the same version. */
async function ownRun(
  client: RpcClient,
  name: string,
  self: string,
): Promise<{ run: RunGroup; isBuildRetained: boolean }> {
  const { hosts } = await askForIdleApp(client, name);
  const run = hosts.find(({ member }) => member === self)?.run;
  if (run === undefined) {
    throw new CommandFailure(`This host has no version of ${name}. Run the command on one that has`);
  }
  // 2.0.0 stored a build once for each group's secret.
  const isBuildRetained = run.isRetained || run.build !== undefined &&
      hosts.some((host) =>
        host.run?.isRetained && host.run.version === run.version && host.run.build === run.build
      );
  return { run, isBuildRetained };
}

/** True if the plan's only rollback target is the version of `run`. */
function returnsTo(plan: RolloutPlan | undefined, run: RunGroup): boolean {
  const target = plan?.wayBack;
  return target !== undefined && !target.others?.length &&
    meantBy(target.to.version, [identityOf(run)]).length > 0;
}

/** Returns `.env` as it was sent. A dry run lets the leader compare this host's copy with the one that it was sent. */
async function sentEnvFile(
  client: RpcClient,
  app: LocalApp,
  base: Request & { payload: Uint8Array },
): Promise<{ bytes: Uint8Array; isUnfinished?: boolean | undefined }> {
  const request = { ...base, dryRun: true };
  const preview = async () =>
    (await orFail("Error planning the change", client.ask("rollout", request))).kept;
  const kept = await preview();
  if (app.needsSignature || kept?.names.includes(SIGNATURE_FILE)) {
    throw new CommandFailure(
      `${app.name} requires signatures. Edit and sign .env, then send it with ${BY_HAND} and -file=${SIGNATURE_FILE}`,
    );
  }
  if (!kept?.names.includes(ENV_FILE)) return { bytes: NO_BYTES };
  await upload(client, request, app.envFile);
  const compared = await preview();
  if (compared?.isUnchanged) return { bytes: app.envFile, isUnfinished: compared.isUnfinished };
  throw new CommandFailure(
    "This host's copy of .env differs from the file that was sent. " +
      `Try another host, or review the output of 'serf app env ${app.name}' and send it to its group with ${BY_HAND}`,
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
