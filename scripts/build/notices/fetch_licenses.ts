/** Downloads the license texts that `packaging/THIRD_PARTY_LICENSES` links to. */
import { BuildError } from "../executable/run.ts";
import { download } from "./download.ts";
import { NOTICES, section } from "./notices_file.ts";

/** The delay before each retry. A `Retry-After` header can make a delay longer. */
const RETRY_DELAYS_MS = [5_000, 10_000, 20_000, 40_000];
/** If `Retry-After` asks for a longer delay than this, the download fails at once. */
const RETRY_AFTER_MS_MAX = 5 * 60_000;

/** Lets tests retry without waiting. */
export interface Waiter {
  /** The time in milliseconds since the epoch. */
  nowMs(): number;
  wait(ms: number, reason: string): Promise<void>;
}

const REAL_WAITER: Waiter = {
  nowMs: Date.now,
  wait(ms, reason) {
    console.error(`${reason}. Retrying in ${Math.ceil(ms / 1000)} s`);
    return new Promise((resolve) => setTimeout(resolve, ms));
  },
};

/** An entry is a component's name, followed by indented lines. The last of them is the link. */
export function linkedLicenses(notices: string): { name: string; url: string }[] {
  return Array.from(
    notices.matchAll(/^(\S.*)\n(?: {4}.*\n)*? {4}(https?:\S+)$/gm),
    ([, name, url]) => ({ name: name!, url: url! }),
  );
}

/**
 * @throws {BuildError} unless every link leads to a license text. The message has one line for each bad link, so that
 * one run finds them all.
 */
export async function fetchLicenses(notices: string, waiter = REAL_WAITER): Promise<string> {
  let texts = "";
  const failures: string[] = [];
  try {
    for (const { name, url } of linkedLicenses(notices)) {
      const response = await fetchWithRetries(url, waiter);
      const text = await response.text();
      // If the file has become a symbolic link, GitHub returns only the link's target.
      if (response.ok && /copyright/i.test(text)) {
        texts += section(`${name}\n${url}`, text);
      } else {
        failures.push(
          `no license for ${name} found at ${url} (status ${response.status}). Correct the link in ${NOTICES}`,
        );
      }
    }
  } catch (error) {
    // All links lead to one server. If it is down or is limiting our rate, trying the others would only add delay.
    if (!(error instanceof BuildError)) throw error;
    failures.push(error.message);
  }
  if (failures.length > 0) throw new BuildError(failures.join("\n"));
  return texts;
}

/**
 * Retries while the server is rate limiting (status 429) or failing (5xx).
 * @throws {BuildError} if the server does not recover in time.
 */
async function fetchWithRetries(url: string, waiter: Waiter): Promise<Response> {
  for (let attempt = 1;; attempt++) {
    const response = await download(url);
    if (response.status !== 429 && response.status < 500) return response;
    await response.body?.cancel();
    const failure = `could not download ${url} (status ${response.status})`;
    const askedMs = retryAfterMs(response.headers.get("Retry-After") ?? "", waiter.nowMs());
    if (askedMs > RETRY_AFTER_MS_MAX) {
      throw new BuildError(
        `${failure}. The server asked for a longer wait than the limit of ${
          RETRY_AFTER_MS_MAX / 60_000
        } minutes. ` +
          `Try again in ${Math.ceil(askedMs / 60_000)} minutes`,
      );
    }
    const delayMs = RETRY_DELAYS_MS[attempt - 1];
    if (delayMs === undefined) {
      throw new BuildError(`${failure} in ${attempt} attempts. The server is busy or down. Try again later`);
    }
    await waiter.wait(Math.max(delayMs, askedMs), failure);
  }
}

/** Parses a `Retry-After` header, which holds a number of seconds or a date. @returns 0 if it holds neither. */
function retryAfterMs(header: string, nowMs: number): number {
  return /^\d+$/.test(header) ? Number(header) * 1000 : (Date.parse(header) - nowMs) || 0;
}
