/** Defines the operating system services that the library depends on. */
import type { TokenHost } from "../rpc/local_login.ts";
import type { Platform } from "../platform/platform.ts";

/** The subset of `Platform` that an embedded member or client needs. */
export type LibraryPlatform =
  & Pick<
    Platform,
    | "clock"
    | "random"
    | "hostname"
    | "interfaces"
    | "resolveHost"
    | "resolveService"
    | "bindGossip"
    | "openStorage"
    | "dialStream"
    | "dialUnix"
  >
  & {
    /**
     * True if the clock is simulated, as in a `TestNetwork`. The simulated clock does not advance while a test awaits a
     * method such as `emit`. These methods would therefore hang if they waited for the network.
     */
    readonly isTimeVirtual?: boolean;
    /** Provides access to token files and environment variables. Undefined if the client must not read token files. */
    readonly tokenHost?: TokenHost;
  };
