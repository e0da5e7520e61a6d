/**
 * Warns when an agent has joined only itself. If a join address has no port, the agent assumes its own port, as
 * HashiCorp's agent does. If you start a second agent on the same host with `-join=127.0.0.1`, it therefore connects to
 * itself and reports success.
 */
import { type Address, joinHostPort } from "../../base/address.ts";
import { splitJoinAddress } from "../../base/host_port.ts";
import { type Logger, LogLevel } from "../../base/ports.ts";
import { isLoopback } from "../../base/special_addresses.ts";
import type { GossipTransport, Platform } from "../../platform/platform.ts";
import type { Serf } from "../../serf/serf.ts";
import { DEFAULT_PORT, isWildcard } from "../config/address_choice.ts";
import type { Reached } from "../contact.ts";
import { SRV_NAME } from "../resolver.ts";

interface AgentParts {
  readonly serf: Serf;
  readonly transport: GossipTransport;
  readonly logger: Logger;
}

export class SelfJoinWarning {
  readonly #agent: AgentParts;
  readonly #platform: Pick<Platform, "interfaces">;
  /** An agent with no peers keeps retrying the join, but should warn only once. */
  #hasWarned = false;

  constructor(agent: AgentParts, platform: Pick<Platform, "interfaces">) {
    this.#agent = agent;
    this.#platform = platform;
  }

  /** Call this after each join completes. */
  onJoined(reached: readonly Reached[]): void {
    const { serf, transport: { bound: { port } }, logger } = this.#agent;
    if (port === DEFAULT_PORT || serf.memberlist.aliveCount > 1) return;
    const [host] = reached.flatMap(({ text, address }) =>
      this.#isOwn(address) ? hostWithoutPort(text) ?? [] : []
    );
    if (host === undefined || this.#hasWarned) return;
    this.#hasWarned = true;
    logger.log(
      LogLevel.warn,
      `agent: This agent has joined only itself, because ${host} without a port means its own port ${port}. ` +
        `To join another agent there, name its port, as in ${joinHostPort(host, DEFAULT_PORT)}`,
    );
  }

  #isOwn(address: Address): boolean {
    const { serf, transport: { bound } } = this.#agent;
    if (address.equals(bound) || address.equals(serf.localMember().address)) return true;
    return isWildcard(bound.host) &&
      (isLoopback(address.ip) || this.#platform.interfaces().some(({ host }) => host === address.host));
  }
}

/**
 * Returns the host in `text`, or undefined if `text` includes a port or is an SRV name.
 * @param text an address that was already resolved, and is therefore valid.
 */
function hostWithoutPort(text: string): string | undefined {
  const address = text.slice(text.indexOf("/") + 1);
  if (SRV_NAME.test(address)) return undefined;
  // Port 0 is a safe marker for "no port", because a join on port 0 never succeeds.
  const { host, port } = splitJoinAddress(address, 0);
  return port === 0 ? host : undefined;
}
