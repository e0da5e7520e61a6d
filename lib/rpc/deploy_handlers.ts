/** Handles the RPC commands for roll-outs and retained values, which HashiCorp's agents do not have. */
import { RPC_COMMANDS } from "./messages.ts";
import { replyWithJson } from "./report_handlers.ts";
import type { Handlers } from "./rpc_session.ts";

const { reply: RESULT } = RPC_COMMANDS.rollout;

export const DEPLOY_HANDLERS = {
  rollout: (session, seq, request) =>
    replyWithJson(session, seq, RESULT, async () => {
      session.rollout?.stop();
      const rollout = session.rollout = await session.context.backend.deployments.plan(request);
      return rollout.plan;
    }),
  "rollout-progress": (session, seq, { known, stop }) =>
    replyWithJson(session, seq, RESULT, () => {
      const { rollout } = session;
      if (rollout === undefined) throw new Error("this connection has planned no roll-out");
      if (stop) rollout.stop();
      rollout.start();
      return Promise.resolve(rollout.progress(known));
    }),
  retained: (session, seq) =>
    replyWithJson(
      session,
      seq,
      RESULT,
      () => Promise.resolve({ values: session.context.backend.deployments.retained.list() }),
    ),
  retain: (session, seq, { name, payload }) =>
    replyWithJson(
      session,
      seq,
      RESULT,
      () => session.context.backend.deployments.retained.send(name, payload).then(() => true),
    ),
  "retained-delete": (session, seq, name) =>
    replyWithJson(session, seq, RESULT, () => session.context.backend.deployments.retained.delete(name)),
} satisfies Partial<Handlers>;
