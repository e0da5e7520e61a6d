/**
 * Loads the Deno or Node.js implementation of the operating system interfaces, depending on the runtime. No other file
 * in this folder loads either implementation.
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
    // Log exceptions from timer and socket callbacks instead of crashing the application. Such exceptions are library
    // bugs, and network input could trigger them.
    // Use the default logger, because all members and clients in the process share the same timers.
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
