import type { TokenHost } from "../rpc/local_login.ts";
import type { Platform } from "../platform/platform.ts";

/** The part of the platform that a member or a client in another program needs (lib/library). */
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
    /** True in a test network, whose time stands still while the test awaits `emit`. */
    readonly isTimeVirtual?: boolean;
    /** Missing where a client must not look for tokens in files. */
    readonly tokenHost?: TokenHost;
  };
