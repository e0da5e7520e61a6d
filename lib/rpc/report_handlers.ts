/**
 * Handles the RPC commands `report`, `services`, `diagnose` and `history`, which HashiCorp's agents do not have. The replies contain
 * JSON in a string.
 */
import { errorText } from "../base/error_text.ts";
import type { Codec } from "../wire/record.ts";
import type { Seq } from "./headers.ts";
import { RPC_COMMANDS } from "./messages.ts";
import type { Handlers, RpcSession } from "./rpc_session.ts";

/** The kinds of incidents that the first released client knows. It would print `undefined` for any other kind. */
const RELEASED_KINDS: readonly string[] =
  "joined returned moved failed left removed conflict started stopped paused handler-failed problem solved"
    .split(" ");

export const REPORT_HANDLERS = {
  report: (session, seq) =>
    replyWithJson(session, seq, RPC_COMMANDS.report.reply, () => session.context.backend.report()),
  services: (session, seq, name) =>
    replyWithJson(session, seq, RPC_COMMANDS.services.reply, () => session.context.backend.services(name)),
  diagnose: (session, seq, all) =>
    replyWithJson(session, seq, RPC_COMMANDS.diagnose.reply, () => session.context.backend.diagnose(all)),
  history: (session, seq, { skipsUnknown, ...period }) =>
    replyWithJson(
      session,
      seq,
      RPC_COMMANDS.history.reply,
      async () => {
        const history = await session.context.backend.findHistory(period);
        const incidents = history.incidents.filter(({ kind }) =>
          skipsUnknown || RELEASED_KINDS.includes(kind)
        );
        return { ...history, incidents };
      },
    ),
} satisfies Partial<Handlers>;

export async function replyWithJson(
  session: RpcSession,
  seq: Seq,
  reply: Codec<string>,
  make: () => Promise<unknown>,
): Promise<void> {
  let text = "";
  let error = "";
  try {
    text = JSON.stringify(await make());
  } catch (cause) {
    error = errorText(cause);
  }
  session.resume(() => reply.write(session.reply(seq, error), text));
}
