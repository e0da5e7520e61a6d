/**
 * Chooses which client to evict when a new one connects to a full RPC server, so that an operator can always connect.
 *
 * Authentication takes time, so some connections are reserved for unauthenticated clients. If those clients outnumber
 * the reserved connections, one of them is evicted. Otherwise, an authenticated client is evicted. Guests (clients
 * without a token) count as unauthenticated. If they did not, a flood of guests could evict a client that is running a
 * rollout, and so abort the rollout.
 *
 * Idle clients are evicted before busy ones. In a tie, the client whose last request is oldest is evicted.
 */

/** The properties of a client that determine whether it is disconnected when the server is full. */
export interface EvictableClient {
  /** True if the client has not finished logging in, has only the `guest` role, or is being disconnected. */
  readonly isUnauthenticated: boolean;
  /** True if the client has a stream, a monitor, an unfinished request or query, or unread data. */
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
