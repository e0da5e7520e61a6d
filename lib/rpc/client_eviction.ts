/**
 * Chooses which client to evict when the RPC server is full, so that an operator can always connect.
 *
 * Some connections are reserved for unauthenticated clients, to give new clients time to log in. If unauthenticated
 * clients exceed that quota, one of them is evicted. Otherwise, an authenticated client is evicted. The server prefers
 * to evict the client that has been idle the longest.
 *
 * Guests (clients without a token) count as unauthenticated. Without this rule, a flood of guests could evict a client
 * that is running a rollout, and the rollout would be aborted.
 */

/** The properties of a client that determine whether it is disconnected when the server is full. */
export interface EvictableClient {
  /** True if the client has not finished logging in, has only the `guest` role, or is being disconnected. */
  readonly isUnauthenticated: boolean;
  /** True if the client has unread data, or has a request, query, event stream or log monitor in progress. */
  readonly isBusy: boolean;
  /** The server-wide sequence number of this client's last request. Used to find the least recently active client. */
  readonly lastRequest: number;
}

/**
 * @param clients the clients, in the order they connected.
 * @param unauthenticatedKept the number of connections reserved for unauthenticated clients.
 * @returns the client to disconnect, or undefined if there are no clients.
 */
export function chooseEvicted<Client extends EvictableClient>(
  clients: Iterable<Client>,
  unauthenticatedKept: number,
): Client | undefined {
  let unauthenticated: Client | undefined;
  let authenticated: Client | undefined;
  let unauthenticatedCount = 0;
  for (const client of clients) {
    if (client.isUnauthenticated) {
      unauthenticatedCount++;
      if (unauthenticated === undefined || isEvictedBefore(client, unauthenticated)) unauthenticated = client;
    } else if (authenticated === undefined || isEvictedBefore(client, authenticated)) authenticated = client;
  }
  return unauthenticatedCount > unauthenticatedKept ? unauthenticated : authenticated ?? unauthenticated;
}

function isEvictedBefore(a: EvictableClient, b: EvictableClient): boolean {
  return a.isBusy === b.isBusy ? a.lastRequest < b.lastRequest : b.isBusy;
}
