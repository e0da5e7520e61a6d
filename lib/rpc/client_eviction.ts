/**
 * Chooses the client to disconnect when the server is full and another client connects. So an operator can always
 * connect.
 *
 * A client needs some time to authenticate. So some connections are reserved for unauthenticated clients. If there are
 * more unauthenticated clients than reserved connections, an unauthenticated client is disconnected. Otherwise, an
 * authenticated client is disconnected. Guests count as unauthenticated, so they cannot end a roll-out in this way.
 *
 * Idle clients are disconnected before busy ones. If several clients are idle, or if all are busy, the client that has
 * sent no request for the longest time is disconnected.
 */

/** The properties of a client that determine whether it is disconnected when the server is full. */
export interface EvictableClient {
  /** True until the client has completed the handshake and the authentication, for a guest, and when its session is closing. */
  readonly isUnauthenticated: boolean;
  /** True if the client has a stream, a monitor, an unfinished request or query, or unread data. */
  readonly isBusy: boolean;
  /**
   * The number of this client's last request. The server numbers the requests of all clients in one sequence. So the
   * client with the lowest number has sent no request for the longest time.
   */
  readonly lastRequest: number;
}

/**
 * @param clients in order of arrival.
 * @param unauthenticatedKept the number of connections that are reserved for unauthenticated clients.
 * @returns the client to disconnect; undefined if there are no clients.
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
