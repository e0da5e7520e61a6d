/** Starts the Serf engine for an embedded member. */
import { createKeyring } from "../agent/gossip_keys.ts";
import {
  bridgeFault,
  chooseAdvertised,
  DEFAULT_PORT,
  keepEarlierAddress,
  resolveAdvertised,
  resolveHostPort,
} from "../agent/config/address_choice.ts";
import { DiskWatch } from "../support/disk_watch.ts";
import { type DeployFiles, withMemberFiles } from "../agent/member_files.ts";
import { type LaunchedSerf, launchSerf, type SerfLaunch } from "../agent/serf_launch.ts";
import type { Address } from "../base/address.ts";
import { errorText } from "../base/error_text.ts";
import { causeOf, ListenError } from "../base/errors.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import type { GossipTransport } from "../platform/platform.ts";
import type { SerfEvent } from "../serf/events.ts";
import type { SerfOptions } from "../serf/options.ts";
import { SerfError } from "./errors.ts";
import { withGuessedRoute } from "./guessed_route.ts";
import type { LibraryPlatform } from "./library_platform.ts";
import type { MemberOptions } from "./member_options.ts";
import { decodeKeys, toSerfOptions } from "./option_checks.ts";

export interface OpenedMember extends LaunchedSerf, DeployFiles {
  readonly disk: DiskWatch;
  readonly options: SerfOptions;
  /** Resolves once Serf has reconnected to one of the members listed in the snapshot, or has tried them all. */
  readonly rejoined: Promise<void>;
}

export interface MemberListener {
  onEvent(event: SerfEvent): void;
  /**
   * Called when Serf shuts down after losing a name conflict. When two members have the same name, the cluster votes on
   * which member stays. See protocol.md D.10.
   */
  onSelfShutdown(): void;
}

/**
 * Starts Serf. On failure, no sockets or files are left open.
 * @throws {Error} with a one-line message for the user.
 */
export async function openMember(
  options: MemberOptions,
  platform: LibraryPlatform,
  logger: Logger,
  listener: MemberListener,
): Promise<OpenedMember> {
  const serfOptions = toSerfOptions(options, platform);
  const keyring = await createKeyring(decodeKeys(options.encryptKey));
  const bind = await explained("bind", () => resolveHostPort(options.bind ?? `:${DEFAULT_PORT}`, platform));
  const disk = new DiskWatch(platform, logger);
  const snapshot = options.snapshot === undefined
    ? undefined
    : await explained("snapshot", () => disk.open(options.snapshot!));
  let onRejoined!: () => void;
  const rejoined = new Promise<void>((resolve) => {
    onRejoined = resolve;
  });
  return await withMemberFiles(snapshot, disk, logger, async (files) => {
    const { name } = serfOptions.memberlist;
    const launch: SerfLaunch = {
      options: serfOptions,
      bind,
      keyring,
      ports: { ...files.forSerf, onSelfShutdown: () => listener.onSelfShutdown() },
      async identify(bound) {
        const ownName = options.name === undefined ? withPort(name, bound.port) : name;
        const earlier = () => files.earlierAddress(ownName);
        const choose = () => advertised(options, { bind, bound, earlier }, platform, logger);
        return { name: ownName, address: await explained("advertise", choose) };
      },
      explainBind: (error) => startError("bind", error),
      onEvent: (event) => listener.onEvent(event),
      onRejoined,
    };
    const launched = await launchSerf(launch, platform, logger);
    return { ...launched, ...files.forDeploy, disk, options: serfOptions, rejoined };
  });
}

/**
 * Appends the port to a name, as in `web1-7947`, so that members on the same host get different names. The default port
 * is omitted.
 */
function withPort(name: string, port: number): string {
  return port === DEFAULT_PORT ? name : `${name}-${port}`;
}

/** The candidates for the member's advertised address. */
interface Addresses {
  readonly bind: SerfLaunch["bind"];
  readonly bound: GossipTransport["bound"];
  /** Returns the address that this member used before it restarted, according to the snapshot. */
  readonly earlier: () => Address | undefined;
}

async function advertised(
  options: MemberOptions,
  { bind, bound, earlier }: Addresses,
  platform: LibraryPlatform,
  logger: Logger,
): Promise<Address> {
  const advertise = options.advertise
    ? await resolveAdvertised(options.advertise, bind, platform)
    : undefined;
  const network = withGuessedRoute(platform);
  const optionFor = (host: string) => `advertise: "${host}"`;
  let isGuess = false;
  const chosen = await chooseAdvertised(
    { bind, advertise },
    bound,
    network,
    () => {
      isGuess = true;
    },
    optionFor,
  );
  const notice = (text: string) => logger.log(LogLevel.info, `library: ${text}`);
  const address = keepEarlierAddress({ bind, advertise }, chosen, earlier, platform, notice);
  const fault = await bridgeFault({ bind, advertise }, address, network, optionFor);
  if (fault !== undefined) {
    logger.log(LogLevel.warn, `library: The advertised address ${fault}`);
  } else if (isGuess) {
    const advice = `If other members cannot reach ${address.host}, set "advertise"`;
    logger.log(LogLevel.warn, `library: This host has several private addresses. ${advice}`);
  }
  return address;
}

/** Runs `action`, and prefixes any error with the option's name. */
async function explained<T>(option: keyof MemberOptions, action: () => Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    throw startError(option, error);
  }
}

function startError(option: keyof MemberOptions, error: unknown): SerfError {
  const text = errorText(missingPermission(error) ?? error);
  const advice = causeOf(error, ListenError)?.isInUse ? `. "${option}" with port 0 takes a free port` : "";
  return new SerfError("SERF_START_FAILED", `${option}: ${text}${advice}`, { cause: error });
}

/**
 * Unwraps a generic "permission denied" error to find Deno's original error. The original is more useful, because it
 * says which `--allow-*` flag is missing.
 */
function missingPermission(error: unknown): Error | undefined {
  if (!(error instanceof Error)) return undefined;
  return error.name === "NotCapable" ? error : missingPermission(error.cause);
}
