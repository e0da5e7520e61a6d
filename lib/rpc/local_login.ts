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
 * Like {@linkcode RpcClient.connect}, but reads the token from disk. No token is sent if the current user cannot read
 * one, or if it belongs to a different agent.
 *
 * Another program could take over the agent's address while the agent is down. That program never receives a valid
 * token, because the token is read before connecting, and an agent writes a token only while it holds the address.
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
  // An agent that is still starting may not have written its token yet. It does so before it replies, so wait for the
  // reply and read the token again.
  const refusal = await loginResult(client, canceled);
  const after = findToken(host);
  const isRenewed = after?.token !== before?.token;
  if (canceled?.aborted || !isRenewed && refusal !== RpcErrorText.invalidToken) return client;
  client.close();
  // Retry with the new token if there is one. Otherwise the token is left over from a killed agent, so send none.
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
