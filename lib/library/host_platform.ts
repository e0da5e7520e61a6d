/**
 * Loads the platform layer for the current runtime (Deno or Node.js). This is the only file in this folder that loads
 * runtime-specific code.
 */
import { faultText } from "../base/error_text.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import { LogLevel } from "../base/ports.ts";
import type { Platform } from "../platform/platform.ts";
import { createLogger } from "./library_log.ts";
import type { LibraryPlatform } from "./library_platform.ts";
import { TOKEN_HOST } from "./token_host.ts";

const FAULT_LINES_BURST = 20;
const FAULT_LINES_PER_SECOND = 0.1;

let platform: Promise<LibraryPlatform> | undefined;

/** Returns the platform shared by all members and clients in this process. */
export function hostPlatform(): Promise<LibraryPlatform> {
  platform ??= load().then((loaded) => {
    // Log exceptions from timer and socket callbacks. Otherwise, a packet that triggers a library bug could crash the
    // application. Use the default logger, because this error handler is shared by all members and clients, and cannot
    // tell whose logger to use.
    const lines = new LogLimiter(loaded.clock, createLogger(), FAULT_LINES_BURST, FAULT_LINES_PER_SECOND);
    loaded.onFault((error) => lines.log(LogLevel.error, `library: internal error: ${faultText(error)}`));
    return { ...loaded, tokenHost: TOKEN_HOST };
  });
  return platform;
}

async function load(): Promise<LibraryPlatform & Pick<Platform, "onFault">> {
  if (!("Deno" in globalThis && "listen" in Deno)) {
    return (await import("../platform/node/node_platform.ts")).createNodePlatform();
  }
  return (await import("../platform/deno_library.ts")).createLibraryPlatform();
}
