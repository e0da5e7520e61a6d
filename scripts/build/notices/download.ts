import { BuildError } from "../executable/run.ts";

/** In milliseconds, for the whole response. */
const TIMEOUT_MS = 120_000;

/** Like `fetch`. @throws {BuildError} if the server is unreachable. */
export async function download(url: string): Promise<Response> {
  try {
    return await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS) });
  } catch (cause) {
    throw new BuildError(`could not connect to download ${url}. Check the network, and try again`, { cause });
  }
}
