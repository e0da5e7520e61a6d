/** Handles the RPC commands for roll-outs and retained values. */
import type { CommandUpload } from "../deploy/file_sets/command_upload.ts";
import type { Rollout } from "../deploy/leader/rollout.ts";
import { versionOf } from "../deploy/model/payload_version.ts";
import type { RolloutPlan } from "../deploy/model/progress.ts";
import type { RpcBackend } from "./rpc_backend.ts";
import type { RpcSession } from "./rpc_session.ts";
import type { Handlers } from "./served_commands.ts";

export const DEPLOY_HANDLERS = {
  async "upload-begin"(session, { files, ...rollout }) {
    await beginUpload(session, rollout).announce(files);
    return true;
  },

  async upload({ upload }, { name, content }) {
    if (upload?.isOver !== false) throw new Error("this connection has begun no upload");
    await upload.append(name, content);
    return true;
  },

  async rollout(session, request) {
    const upload = session.upload?.isOver ? undefined : session.upload;
    if (upload?.isDryRun && !request.dryRun) throw new Error("the files were sent for a dry run");
    const sent = { ...request, namedFiles: upload?.names };
    if (request.keepFiles) {
      const named = upload ?? beginUpload(session, request);
      return await plan(session, request.dryRun, (deployments) => deployments.plan(sent, named));
    }
    const files = await upload?.finish(request.name, versionOf(request.payload));
    return await plan(session, request.dryRun, (deployments) => deployments.plan({ ...sent, files }));
  },

  rollback: (session, request) =>
    plan(session, request.dryRun, (deployments) => deployments.planRollback(request)),

  async "rollout-progress"(session, { known, stop, id }) {
    const rollout = await session.context.backend.deployments.rollout(id) ?? session.rollout;
    if (rollout === undefined) throw new Error("this connection has planned no roll-out");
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

  "deployed-forget": ({ context }, { name, command }) => context.backend.deployments.forget(name, command),

  retained: ({ context }) => ({ values: context.backend.deployments.retained.list() }),

  async retain({ context }, { name, payload }) {
    await context.backend.deployments.retained.send(name, payload);
    return true;
  },

  "retained-delete": ({ context }, name) => context.backend.deployments.retained.delete(name),
} satisfies Partial<Handlers>;

/** Replaces the upload of a session. */
function beginUpload(
  session: RpcSession,
  { name, dryRun }: { name: string; dryRun: boolean },
): CommandUpload {
  session.upload?.close();
  session.upload = session.context.backend.deployments.files.upload(name, dryRun);
  return session.upload;
}

/** Replaces the roll-out of a session. The audit log has called a dry run so, and therefore it cannot be started. */
async function plan(
  session: RpcSession,
  isDryRun: boolean,
  make: (deployments: RpcBackend["deployments"]) => Promise<Rollout>,
): Promise<RolloutPlan> {
  session.rollout?.abandon();
  const rollout = await make(session.context.backend.deployments);
  session.rollout = isDryRun ? undefined : rollout;
  return rollout.plan;
}
