/** Handles the RPC commands for rollouts and retained values (events that are kept for hosts that missed them). */
import type { CommandUpload } from "../deploy/file_sets/command_upload.ts";
import type { Rollout } from "../deploy/leader/rollout.ts";
import { versionOf } from "../retained/payload_version.ts";
import type { RolloutPlan } from "../deploy/model/progress.ts";
import { PIECE_BYTES } from "../transfer/file_set.ts";
import type { RpcBackend } from "./rpc_backend.ts";
import type { RpcSession, SessionAttachment } from "./rpc_session.ts";
import type { Handlers } from "./served_commands.ts";

/** A client's rollout and upload. Both are abandoned when the client disconnects. */
class DeployAttachment implements SessionAttachment {
  /** The rollout that the client planned most recently. */
  rollout: Rollout | undefined = undefined;
  /** The files for the client's next or most recent rollout. */
  upload: CommandUpload | undefined = undefined;

  get isBusy(): boolean {
    return this.rollout !== undefined || this.upload !== undefined;
  }

  /** The memory used by the upload, in bytes. An active upload buffers one piece of a file at a time. */
  get bufferedBytes(): number {
    return this.upload?.isOver === false ? PIECE_BYTES : 0;
  }

  close(): void {
    this.rollout?.abandon();
    this.upload?.close();
  }
}

function attachmentOf(session: RpcSession): DeployAttachment {
  if (session.attachment instanceof DeployAttachment) return session.attachment;
  return session.attachment = new DeployAttachment();
}

export const DEPLOY_HANDLERS = {
  async "upload-begin"(session, { files, ...rollout }) {
    session.context.backend.deployments.files.checkPrivate();
    await beginUpload(session, rollout).announce(files);
    return true;
  },

  async upload(session, { name, content }) {
    const { upload } = attachmentOf(session);
    if (upload?.isOver !== false) throw new Error("no upload is in progress on this connection");
    await upload.append(name, content);
    return true;
  },

  async rollout(session, request) {
    const attachment = attachmentOf(session);
    const upload = attachment.upload?.isOver ? undefined : attachment.upload;
    if (upload?.isDryRun && !request.dryRun) throw new Error("the files were sent for a dry run");
    const sent = { ...request, namedFiles: upload?.names };
    if (request.keepFiles) {
      const named = upload ?? beginUpload(session, request);
      return await plan(session, request.dryRun, (deployments) => deployments.plan(sent, named));
    }
    const files = await upload?.finish(request.name, versionOf(request.payload));
    return await plan(session, request.dryRun, (deployments) => deployments.plan({ ...sent, files }));
  },

  rollback(session, request) {
    const upload = request.keepFiles ? beginUpload(session, request) : undefined;
    return plan(session, request.dryRun, (deployments) => deployments.planRollback(request, upload));
  },

  async "rollout-progress"(session, { known, stop, id }) {
    const rollout = await session.context.backend.deployments.rollout(id) ?? attachmentOf(session).rollout;
    if (rollout === undefined) throw new Error("no rollout has been planned on this connection");
    if (stop) rollout.stop();
    rollout.start();
    return rollout.progress(known);
  },

  "rollout-watch": async ({ context }, { leader, id, known }) =>
    await (await context.backend.deployments.survey()).watch(leader, id, known),

  "rollout-stop": async ({ context }, { name, kill, user }) =>
    await (await context.backend.deployments.survey()).stop(name, kill, user),

  deployed: async ({ context }, { name, withHistory }) =>
    await (await context.backend.deployments.survey()).deployed(name, withHistory),

  "deployed-log": async ({ context }, { member, name }) =>
    await (await context.backend.deployments.survey()).log(member, name),

  "deployed-forget": ({ context }, { name, command, keepsHistory }) =>
    context.backend.deployments.forget(name, command, keepsHistory),

  retained: ({ context }) => ({ values: context.backend.deployments.retained.list() }),

  async retain({ context }, { name, payload }) {
    await context.backend.deployments.retained.send(name, payload);
    return true;
  },

  "retained-delete": ({ context }, name) => context.backend.deployments.retained.delete(name),
} satisfies Partial<Handlers>;

/** Starts a new upload, closing the session's previous one. */
function beginUpload(
  session: RpcSession,
  { name, dryRun }: { name: string; dryRun: boolean },
): CommandUpload {
  const attachment = attachmentOf(session);
  attachment.upload?.close();
  attachment.upload = session.context.backend.deployments.files.upload(name, dryRun);
  return attachment.upload;
}

/**
 * Plans a rollout and stores it in the session, replacing any previous rollout. Dry runs are not stored, so a client
 * cannot start a rollout that the audit log recorded as a dry run.
 */
async function plan(
  session: RpcSession,
  isDryRun: boolean,
  make: (deployments: RpcBackend["deployments"]) => Promise<Rollout>,
): Promise<RolloutPlan> {
  const attachment = attachmentOf(session);
  attachment.rollout?.abandon();
  const rollout = await make(session.context.backend.deployments);
  attachment.rollout = isDryRun ? undefined : rollout;
  return rollout.plan;
}
