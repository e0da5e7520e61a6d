/** Pairs each command in the RPC command table with its handler. */
import { errorText } from "../base/error_text.ts";
import { guestView } from "../base/guest_view.ts";
import { auditText } from "../deploy/model/audit_text.ts";
import {
  type CommandSpec,
  type JsonCommand,
  type RequestOf,
  type ResultOf,
  RPC_COMMANDS,
  type RpcCommand,
} from "./commands.ts";
import type { Seq } from "./headers.ts";
import type { RpcSession, ServedCommand } from "./rpc_session.ts";

/** A handler that writes its own reply. */
type Handler<Request> = (session: RpcSession, seq: Seq, request: Request) => void | Promise<void>;
/** A handler whose return value is sent as JSON. If it throws, the client receives the error message. */
type JsonHandler<Request, Result> = (session: RpcSession, request: Request) => Result | Promise<Result>;

/**
 * The handlers for all RPC commands. Malformed and unauthorized requests are rejected before they reach a handler. The
 * session waits for each handler to finish, even an async one, before starting the next request.
 */
export type Handlers = {
  readonly [Name in RpcCommand]: Name extends JsonCommand ? JsonHandler<RequestOf<Name>, ResultOf<Name>>
    : Handler<RequestOf<Name>>;
};

export function servedCommands(handlers: Handlers): ReadonlyMap<string, ServedCommand> {
  const served = new Map<string, ServedCommand>();
  for (const [name, spec] of Object.entries<CommandSpec>(RPC_COMMANDS)) {
    const handler = handlers[name as RpcCommand];
    const handle = spec.result === undefined
      ? handler
      : replyingWithJson(spec, handler as JsonHandler<unknown, unknown>);
    served.set(name, {
      ...spec,
      auditText: (request) => spec.audit?.(request, auditText) ?? (spec.role === "admin" ? name : undefined),
      handle: handle as Handler<unknown>,
    });
  }
  return served;
}

function replyingWithJson(
  { reply, result }: CommandSpec,
  handler: JsonHandler<unknown, unknown>,
): Handler<unknown> {
  return async (session, seq, request) => {
    let text = "";
    let error = "";
    try {
      const value = await handler(session, request);
      text = JSON.stringify(session.isGuest ? guestView(await result!(), value) : value);
    } catch (cause) {
      error = errorText(cause);
    }
    session.resume(() => reply!.write(session.reply(seq, error), text));
  };
}
