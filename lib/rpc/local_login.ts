/** Logs an RPC client in with a token from the agent's `token_dir`, when the user did not supply a token. */
import {
  comparableAddress,
  findToken,
  type FoundToken,
  tokenDirectory,
  type TokenHost,
} from "../access/token_files.ts";
import { errorText } from "../base/error_text.ts";
import { type DialPlatform, RpcClient } from "./rpc_client.ts";
import { RpcErrorText } from "./rpc_error.ts";

export type { TokenHost };

/**
 * Like {@linkcode RpcClient.connect}, but reads the token from disk. No token is sent if the current user cannot read
 * one, or if it belongs to a different agent.
 *
 * The token is read before connecting. An agent writes its token only while it is bound to its address, so a program
 * that takes over the address while the agent is down never receives a valid token.
 */
export async function connectWithFoundToken(
  platform: DialPlatform,
  host: TokenHost,
  address: string,
  canceled?: AbortSignal,
): Promise<RpcClient> {
  const connect = (found: FoundToken | undefined) => {
    // Check the actual peer address, because a name such as `localhost` could lead to another program on ::1.
    const tokenFor = (peer: string) =>
      found && found.address === comparableAddress(peer, host) ? found.token : "";
    return RpcClient.connect(platform, address, tokenFor, canceled);
  };
  const before = findToken(host);
  const client = await connect(before);
  if (tokenDirectory(host) === undefined) return client;
  // During startup, an agent writes its token files before it replies, so read them again after the reply.
  const refusal = await loginResult(client, canceled);
  const after = findToken(host);
  const isRenewed = after?.token !== before?.token;
  if (canceled?.aborted || !isRenewed && refusal !== RpcErrorText.invalidToken) return client;
  client.close();
  // If the rejected token is still on disk, it was left behind by an agent that was killed.
  return await connect(isRenewed ? after : undefined);
}

/** Resolves to the login error message, or to "" on success. */
async function loginResult(client: RpcClient, canceled: AbortSignal | undefined): Promise<string> {
  const close = () => client.close();
  canceled?.addEventListener("abort", close);
  const result = await client.accepted.then(() => "", errorText);
  canceled?.removeEventListener("abort", close);
  return result;
}
