/** Handles the RPC commands for roll-outs and retained values. */
import type { Handlers } from "./served_commands.ts";

export const DEPLOY_HANDLERS = {
  async rollout(session, request) {
    session.rollout?.abandon();
    const rollout = await session.context.backend.deployments.plan(request);
    // The audit log has called it a dry run, so it must not be started.
    session.rollout = request.dryRun ? undefined : rollout;
    return rollout.plan;
  },

  async "rollout-progress"(session, { known, stop, id }) {
    const rollout = session.rollout ?? await session.context.backend.deployments.rollout(id);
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

  retained: ({ context }) => ({ values: context.backend.deployments.retained.list() }),

  async retain({ context }, { name, payload }) {
    await context.backend.deployments.retained.send(name, payload);
    return true;
  },

  "retained-delete": ({ context }, name) => context.backend.deployments.retained.delete(name),
} satisfies Partial<Handlers>;
