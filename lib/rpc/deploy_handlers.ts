/** Handles the RPC commands for rollouts and retained values (events that are kept for hosts that missed them). */
import type { CommandUpload } from "../deploy/file_sets/command_upload.ts";
import type { Rollout } from "../deploy/leader/rollout.ts";
import {
  type Announcement,
  cancelledText,
  type StartingCommand,
} from "../deploy/leader/starting_commands.ts";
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
  /** Set from the command's first request until its rollout starts. */
  command: StartingCommand | undefined = undefined;
  isClosed = false;

  get isBusy(): boolean {
    return this.rollout !== undefined || this.upload !== undefined || this.command !== undefined;
  }

  /** The memory used by the upload, in bytes. An active upload buffers one piece of a file at a time. */
  get bufferedBytes(): number {
    return this.upload?.isOver === false ? PIECE_BYTES : 0;
  }

  /** @throws {Error} if the command was cancelled. */
  checkCommand(): void {
    const why = this.command?.why;
    if (why) throw new Error(cancelledText(why));
  }

  endCommand(): void {
    this.command?.end();
    this.command = undefined;
  }

  close(): void {
    this.isClosed = true;
    this.endCommand();
    this.rollout?.abandon();
    this.upload?.close();
  }
}

function attachmentOf(session: RpcSession): DeployAttachment {
  if (session.attachment instanceof DeployAttachment) return session.attachment;
  return session.attachment = new DeployAttachment();
}

export const DEPLOY_HANDLERS = {
  async "rollout-begin"(session, { payload, ...command }) {
    await announce(session, { ...command, version: payload === undefined ? undefined : versionOf(payload) });
    return true;
  },

  async "upload-begin"(session, { files, ...rollout }) {
    session.context.backend.deployments.files.checkPrivate();
    await beginUpload(session, rollout).announce(files);
    return true;
  },

  async upload(session, { name, content }) {
    attachmentOf(session).checkCommand();
    const { upload } = attachmentOf(session);
    if (upload?.isOver !== false) throw new Error("no upload is in progress on this connection");
    await upload.append(name, content);
    return true;
  },

  async rollout(session, request) {
    const attachment = attachmentOf(session);
    if (!request.dryRun && attachment.command?.name !== request.name) {
      await announce(session, { ...request, version: versionOf(request.payload) });
    }
    attachment.checkCommand();
    const upload = attachment.upload?.isOver ? undefined : attachment.upload;
    if (upload?.isDryRun && !request.dryRun) throw new Error("the files were sent for a dry run");
    const files = upload ?? (request.keepFiles ? beginUpload(session, request) : undefined);
    files?.take();
    const sent = { ...request, namedFiles: upload?.names };
    return await plan(session, request.dryRun, (deployments) => deployments.plan(sent, files));
  },

  async rollback(session, request) {
    if (!request.dryRun) await announce(session, { ...request, version: undefined, isRollback: true });
    return await plan(session, request.dryRun, (deployments) => deployments.planRollback(request));
  },

  async "rollout-progress"(session, { known, stop, id }) {
    const attachment = attachmentOf(session);
    const rollout = await session.context.backend.deployments.rollout(id) ?? attachment.rollout;
    if (rollout === undefined) throw new Error("no rollout has been planned on this connection");
    const command = rollout === attachment.rollout ? attachment.command : undefined;
    if (command?.why) rollout.dismiss(command.why);
    if (command !== undefined) attachment.endCommand();
    if (stop) rollout.stop();
    rollout.start(command?.requestedMs);
    return rollout.progress(known);
  },

  "rollout-watch": async ({ context }, { leader, id, known }) =>
    await (await context.backend.deployments.survey()).watch(leader, id, known),

  "rollout-stop": async ({ context }, { name, kill, user }) =>
    await (await context.backend.deployments.survey()).stop(name, kill, user),

  deployed: ({ context }, { name, withHistory }) => context.backend.deployed(name, withHistory),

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

/** Begins a new command, ending the session's previous one. */
async function announce(session: RpcSession, announced: Announcement): Promise<void> {
  const attachment = attachmentOf(session);
  const command = await session.context.backend.deployments.announce(announced);
  attachment.endCommand();
  attachment.command = command;
  if (attachment.isClosed) attachment.endCommand();
}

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
  const rollout = await make(session.context.backend.deployments).catch((error) => {
    if (!isDryRun) attachment.endCommand();
    throw error;
  });
  attachment.rollout = isDryRun ? undefined : rollout;
  return rollout.plan;
}
