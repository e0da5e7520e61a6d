/** Sends the dashboard's API requests to the agent. The token is always sent in a header, never in the URL. */
import { readEvents, type ServerSentEvent } from "./event_stream.ts";

/** The key of the token in the session storage. The browser deletes this storage when the tab is closed. */
const TOKEN = "serf-token";

/** The server has answered with an error. */
export class RequestError extends Error {
  override readonly name = "RequestError";

  constructor(message: string, readonly status: number) {
    super(message);
  }
}

/** @returns "" if the user has entered none. */
export function storedToken(): string {
  return sessionStorage.getItem(TOKEN) ?? "";
}

/** Stores the token until the browser tab is closed. */
export function setToken(token: string): void {
  sessionStorage.setItem(TOKEN, token);
}

/**
 * Requests data from the agent that serves the page.
 *
 * @param path the part of the URL after `/v1/`.
 * @throws {RequestError} with the server's error text.
 * @throws {TypeError} when the server does not answer.
 */
export async function get<T>(path: string, signal: AbortSignal | null = null): Promise<T> {
  return await (await request(path, signal)).json();
}

/** Opens the cluster's event stream. Throws the same errors as {@linkcode get}. @param onHeard see {@linkcode readEvents}. */
export async function eventStream(
  signal: AbortSignal,
  onHeard: () => void,
): Promise<AsyncGenerator<ServerSentEvent>> {
  return readEvents((await request("events", signal)).body!, onHeard);
}

async function request(path: string, signal: AbortSignal | null = null): Promise<Response> {
  const response = await fetch(`../v1/${path}`, { headers: tokenHeaders(), signal, cache: "no-store" });
  if (response.ok) return response;
  const { error } = await response.json().catch(() => ({})) as { error?: string };
  throw new RequestError(error ?? `the agent answered with status ${response.status}`, response.status);
}

/** @throws {RequestError} if a header cannot hold the token, as with curly quotes from a document. */
function tokenHeaders(): Headers {
  const token = storedToken();
  try {
    return new Headers(token ? { authorization: `Bearer ${token}` } : {});
  } catch {
    throw new RequestError("Invalid token.", 401);
  }
}
