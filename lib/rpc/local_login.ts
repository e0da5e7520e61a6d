/** Logs in with a token from the agent's `token_dir`, for clients that were given none. */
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
 * Like {@linkcode RpcClient.connect}. Sends no token if this user can read none, or if another agent has written it.
 *
 * The token is read before the connection is made. An agent writes it only while it holds its address, so a program that
 * has taken the address in the agent's absence never receives a valid one.
 */
export async function connectWithFoundToken(
  platform: DialPlatform,
  host: TokenHost,
  address: string,
  canceled?: AbortSignal,
): Promise<RpcClient> {
  const connect = (found: FoundToken | undefined) => {
    // The peer decides, because a name such as `localhost` can lead to another program at ::1.
    const tokenFor = (peer: string) =>
      found && found.address === comparableAddress(peer, host) ? found.token : "";
    return RpcClient.connect(platform, address, tokenFor, canceled);
  };
  const before = findToken(host);
  const client = await connect(before);
  if (tokenDirectory(host) === undefined) return client;
  // An agent that is starting answers only after it has written its files.
  const refusal = await loginResult(client, canceled);
  const after = findToken(host);
  const isRenewed = after?.token !== before?.token;
  if (canceled?.aborted || !isRenewed && refusal !== RpcErrorText.invalidToken) return client;
  client.close();
  // A refused token that is still there is left from an agent that was killed.
  return await connect(isRenewed ? after : undefined);
}

/** Resolves to the text of the error, or to "". */
async function loginResult(client: RpcClient, canceled: AbortSignal | undefined): Promise<string> {
  const close = () => client.close();
  canceled?.addEventListener("abort", close);
  const result = await client.accepted.then(() => "", errorText);
  canceled?.removeEventListener("abort", close);
  return result;
}
