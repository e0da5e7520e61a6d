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
    /** True in a test network, where time does not advance while the test awaits `emit`. */
    readonly isTimeVirtual?: boolean;
    /** Undefined if the client must not read token files. */
    readonly tokenHost?: TokenHost;
  };
