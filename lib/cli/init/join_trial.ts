/** Checks whether this host can join a cluster with the given join secret. */
import { isWildcard } from "../../agent/config/address_choice.ts";
import type { AgentConfig } from "../../agent/config/agent_config.ts";
import type { Invitation } from "../../agent/invitation.ts";
import { literalJoinAddress } from "../../agent/resolver.ts";
import { type Address, parseIp, sameIp } from "../../base/address.ts";
import { isLoopback } from "../../base/special_addresses.ts";
import type { Platform } from "../../platform/platform.ts";
import { CommandFailure } from "../command.ts";
import type { Places } from "./places.ts";
import { FAULTS, tryAddresses } from "./try_addresses.ts";

export interface JoinTrial {
  /** The address of a member that has the key. */
  readonly accepting: string | undefined;
  /** The source addresses of this host's connections to the members that have the key. */
  readonly sources: readonly string[];
  readonly warnings: readonly string[];
}

/**
 * @param config the configuration that the agent would have.
 * @throws {CommandFailure} if no agent accepts the key, and either an agent uses a different key or all addresses
 *   belong to this host.
 */
export async function tryJoin(
  invitation: Invitation,
  config: AgentConfig,
  places: Places,
  platform: Platform,
): Promise<JoinTrial> {
  const trials = await tryAddresses(invitation, platform, config.bind.port);
  const warnings = trials.flatMap(({ address, fault }) => fault === undefined ? [] : `${address} ${fault}`);
  const accepting = trials.find(({ fault }) => fault === undefined)?.address;
  const sources = trials.flatMap(({ fault, source }) => fault === undefined ? source ?? [] : []);
  if (accepting !== undefined) return { accepting, sources, warnings };
  if (wouldJoinItself(config, places, platform)) {
    throw new CommandFailure(
      `The join secret lists only this host's own addresses (${
        invitation.addresses.join(", ")
      }), so the agent would join ` +
        `itself. On a member, set 'advertise' to an address that this host can reach, restart the agent, and get a new ` +
        `secret with '${places.printCommand}'`,
    );
  }
  const refusing = trials.find(({ fault }) => fault === FAULTS.otherKey);
  if (refusing !== undefined) {
    throw new CommandFailure(
      `The agent at ${refusing.address} uses a different key, so the join secret is probably outdated. ` +
        `Get the current secret by running '${places.printCommand}' on a member`,
    );
  }
  return {
    accepting,
    sources,
    warnings: [...warnings, "No member accepted the key. The agent will keep trying to join"],
  };
}

/** A DNS name never counts as this host's address, because it may later resolve to other members. */
function wouldJoinItself(config: AgentConfig, { user }: Places, platform: Platform): boolean {
  const { bind, retryJoin, startJoin, joinCommand, discover } = config;
  if (joinCommand.length > 0 || discover.length > 0) return false;
  // With -dir, a different port may belong to another agent on this host that has not started yet.
  const isOwnPort = ({ port }: Address) => user !== undefined || port === bind.port;
  return [...retryJoin, ...startJoin].every((text) => {
    const address = literalJoinAddress(text, bind.port);
    return address !== undefined && isOwnPort(address) && listensAt(address.ip, bind.host, platform);
  });
}

function listensAt(ip: Uint8Array, boundHost: string, platform: Platform): boolean {
  if (!isWildcard(boundHost)) return sameIp(ip, parseIp(boundHost)!);
  return isLoopback(ip) || platform.interfaces().some(({ host }) => sameIp(ip, parseIp(host)!));
}
