/**
 * Chooses which client to evict when the RPC server is full, so that an operator can always connect.
 *
 * New clients need time to log in, so unauthenticated clients get a quota of connections. If the quota is exceeded, an
 * unauthenticated client is evicted. Otherwise, an authenticated client is evicted. In either case, idle clients go
 * first, starting with the least recently active.
 *
 * Guests (clients without a token) count as unauthenticated. This keeps a flood of guests from evicting a client in the
 * middle of a rollout, which would abort the rollout.
 */

/** The properties of a client that determine whether it is disconnected when the server is full. */
export interface EvictableClient {
  /** True if the client has not finished logging in, has only the `guest` role, or is being disconnected. */
  readonly isUnauthenticated: boolean;
  /** True if the client has unread data, or has a request, query, event stream or log monitor in progress. */
  readonly isBusy: boolean;
  /** The value of the server-wide request counter at this client's last request. Lower means less recently active. */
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
