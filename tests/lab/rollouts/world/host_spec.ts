/** How a host is set up, and the configuration file of its agent. */
import type { CopySpec } from "./application.ts";

export const CHECK_INTERVAL_MS = 2_000;
/** The command for `only_if`. Its answer is that of `Host.needs`. */
export const CONDITION = "is-needed";
/** The command for `prepare`. It fails unless `Host.canPrepare` is true. */
export const PREPARATION = "build";

/**
 * A handler as in the configuration. The first word of its command says what it does: `deploy` installs a version,
 * `configure` restarts the services, and `reboot` only asks for its restart. Any other one does nothing.
 */
export interface HandlerSpec {
  readonly command: string;
  readonly events: readonly string[];
  readonly only_if?: typeof CONDITION;
  readonly prepare?: typeof PREPARATION;
  readonly drain?: string;
  readonly services?: readonly string[];
  readonly retained?: boolean;
  readonly files?: boolean;
  readonly secrets?: readonly string[];
  readonly signers?: string;
  readonly retries?: number;
  readonly restarts?: "agent" | "host";
  readonly timeout?: string;
  readonly check_timeout?: string;
  readonly tags?: Readonly<Record<string, string>>;
}

export const DEPLOY: HandlerSpec = {
  command: "deploy",
  events: ["user:deploy"],
  drain: "2s",
  retained: true,
};
export const CONFIGURE: HandlerSpec = { command: "configure", events: ["user:configure"], drain: "1s" };
export const REBOOT: HandlerSpec = { command: "reboot", events: ["user:reboot"], restarts: "host" };
/** A second retained handler for the same name. */
export const ASSETS: HandlerSpec = { command: "assets", events: ["user:deploy"], retained: true };

export const WEB: CopySpec = { service: "web", port: 8080 };
export const WORKER: CopySpec = { service: "worker", port: 9000 };

export interface HostSpec {
  readonly name: string;
  readonly copies: readonly CopySpec[];
  readonly handlers: readonly HandlerSpec[];
  readonly tags?: Readonly<Record<string, string>>;
  /** True if the agent leaves when the application crashes. */
  readonly isSidecar?: boolean;
  /** True if the host does not run at the start. */
  readonly isLate?: boolean;
  readonly skewMs?: number;
  /** True if the agent has no snapshot, and so forgets its runs when it ends. Its handlers cannot be retained. */
  readonly isForgetful?: boolean;
  /** True if no service manager ends the handlers together with their agent. Those with `restarts` end anyway. */
  readonly isUnmanaged?: boolean;
  /** Further keys for the configuration, and for each check in it. */
  readonly options?: Readonly<Record<string, unknown>>;
  readonly checkOptions?: Readonly<Record<string, unknown>>;
}

export function configOf(spec: HostSpec, ip: string, others: string[]): string {
  const { name, copies, handlers, tags, isForgetful } = spec;
  const checks = copies.map(({ service, port, mayFail }) => ({
    tags: { [service]: `${port}` },
    command: `check ${port}`,
    interval: `${CHECK_INTERVAL_MS}ms`,
    may_fail: mayFail !== undefined,
    ...spec.checkOptions,
  }));
  return JSON.stringify({
    node_name: name,
    bind: ip,
    tags,
    checks,
    event_handlers: handlers,
    ...!isForgetful && { snapshot_path: "/s", rejoin_after_leave: true },
    retry_join: others,
    retry_interval: "2s",
    enable_compression: false,
    dns_addr: "127.0.0.1:8600",
    ...spec.options,
  });
}

export function kindOf({ command }: HandlerSpec): string {
  return command.split(" ")[0]!;
}

/** The services that the rules count for this handler on this host. */
export function servicesOf({ copies }: HostSpec, handler?: HandlerSpec): string[] {
  const all = new Set(copies.filter(({ mayFail }) => mayFail === undefined).map(({ service }) => service));
  return [...all].filter((service) => handler?.services?.includes(service) ?? true);
}

/** A host that reboots is drained even without `drain`. */
export function drains({ drain, restarts }: HandlerSpec): boolean {
  return drain !== undefined || restarts === "host";
}
