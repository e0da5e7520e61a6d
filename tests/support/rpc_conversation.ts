/** Connects a test client to a server session, in memory. */
import { AccessTokens } from "../../lib/access/access_tokens.ts";
import { RpcContext } from "../../lib/rpc/rpc_context.ts";
import { SERVED_COMMANDS } from "../../lib/rpc/rpc_handlers.ts";
import { RpcSession } from "../../lib/rpc/rpc_session.ts";
import { MsgpackWriter } from "../../lib/wire/msgpack_writer.ts";
import { encodeRequestHeader, type Seq } from "../../lib/rpc/headers.ts";
import { type CommandSpec, type RequestOf, RPC_COMMANDS, type RpcCommand } from "../../lib/rpc/commands.ts";
import { FakeBackend, FakeClock } from "./fakes/rpc_backend.ts";
import { FakeConnection } from "./fakes/rpc_stream.ts";

/** A session and its fake environment. */
export class Conversation {
  readonly backend: FakeBackend;
  readonly clock = new FakeClock();
  readonly context: RpcContext;
  readonly session: RpcSession;
  readonly connection = new FakeConnection();
  readonly ended: Promise<void>;

  /** @param context the context of another conversation, for several clients of one server. */
  constructor(authKey = "", backend = new FakeBackend(), context?: RpcContext) {
    this.backend = backend;
    this.context = context ?? new RpcContext(backend, this.clock, AccessTokens.of(authKey));
    this.session = new RpcSession(this.context, SERVED_COMMANDS, this.connection);
    this.ended = this.session.run();
  }

  /** Sends requests. @returns the replies that arrive without waiting for a timer. */
  async say(...requests: Uint8Array[]): Promise<Uint8Array> {
    for (const request of requests) this.connection.send(request);
    await settle();
    return this.connection.fetched();
  }

  /** Ends the client's side and waits for the end of the session. @returns the remaining data. */
  async hangUp(): Promise<Uint8Array> {
    this.connection.end();
    await this.ended;
    return this.connection.fetched();
  }

  /** Creates a conversation and completes the handshake. */
  static async begun(
    authKey = "",
    backend = new FakeBackend(),
    context?: RpcContext,
  ): Promise<Conversation> {
    const conversation = new Conversation(authKey, backend, context);
    await conversation.say(HANDSHAKE);
    return conversation;
  }
}

/** Waits until all pending microtasks have run. */
export function settle(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 0));
}

/** Encodes a request. */
export function request(command: string, seq: Seq, body?: (writer: MsgpackWriter) => void): Uint8Array {
  const writer = new MsgpackWriter(64, "new");
  encodeRequestHeader(writer, command, seq);
  body?.(writer);
  return writer.copy();
}

/** Encodes a valid request with a body. */
export function command<Name extends RpcCommand>(name: Name, seq: Seq, body: RequestOf<Name>): Uint8Array {
  return request(name, seq, (writer) => (RPC_COMMANDS[name] as CommandSpec).request!.write(writer, body));
}

/** @returns the bytes that `write` writes. */
export function encoded(write: (writer: MsgpackWriter) => void): Uint8Array {
  const writer = new MsgpackWriter(64, "new");
  write(writer);
  return writer.copy();
}

export const HANDSHAKE = command("handshake", 1, 1);

export function authRequest(seq: Seq, key: string): Uint8Array {
  return command("auth", seq, key);
}
