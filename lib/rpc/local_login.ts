/** Authenticates an RPC client with a token from the agent's `token_dir`, if the user did not supply one. */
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
 * Like {@linkcode RpcClient.connect}, but reads the token from disk. No token is sent if the token file is unreadable
 * or belongs to a different agent.
 *
 * While the agent is down, another program could listen on the same address and receive the token. However, a token is
 * only valid until its agent exits. Two rules ensure that such a program can only receive an expired token:
 * - The agent writes a token only while listening on the address.
 * - The client reads the token before connecting. If another program answers, the agent must have stopped.
 */
export async function connectWithFoundToken(
  platform: DialPlatform,
  host: TokenHost,
  address: string,
  canceled?: AbortSignal,
): Promise<RpcClient> {
  const connect = (found: FoundToken | undefined) => {
    // Check the actual peer address. For example, `localhost` may resolve to ::1, where another program could be
    // listening.
    const tokenFor = (peer: string) =>
      found && found.address === comparableAddress(peer, host) ? found.token : "";
    return RpcClient.connect(platform, address, tokenFor, canceled);
  };
  const before = findToken(host);
  const client = await connect(before);
  if (tokenDirectory(host) === undefined) return client;
  // An agent that is still starting may not have finished writing its files. They are always complete before the
  // agent answers a login, so wait for that answer and then reread them.
  const refusal = await loginResult(client, canceled);
  const after = findToken(host);
  const isRenewed = after?.token !== before?.token || after?.address !== before?.address;
  if (canceled?.aborted || !isRenewed && refusal !== RpcErrorText.invalidToken) return client;
  client.close();
  // If the token file changed, retry with the new token. Otherwise, the file is left over from an agent that was
  // killed, so retry without a token.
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
