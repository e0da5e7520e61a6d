/** Handles the RPC commands for roll-outs and retained values. */
import type { Handlers } from "./served_commands.ts";

export const DEPLOY_HANDLERS = {
  async rollout(session, request) {
    session.rollout?.stop();
    session.rollout = await session.context.backend.deployments.plan(request);
    return session.rollout.plan;
  },

  "rollout-progress"({ rollout }, { known, stop }) {
    if (rollout === undefined) throw new Error("this connection has planned no roll-out");
    if (stop) rollout.stop();
    rollout.start();
    return rollout.progress(known);
  },

  retained: ({ context }) => ({ values: context.backend.deployments.retained.list() }),

  async retain({ context }, { name, payload }) {
    await context.backend.deployments.retained.send(name, payload);
    return true;
  },

  "retained-delete": ({ context }, name) => context.backend.deployments.retained.delete(name),
} satisfies Partial<Handlers>;
