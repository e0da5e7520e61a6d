/**
 * Warns when an agent has joined only itself. As in HashiCorp's agent, the port of a join address defaults to the
 * agent's own port. For example, a second agent started with `-join=127.0.0.1` connects to itself instead of the first
 * agent, and reports success.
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
  /** True once the warning has been logged. Prevents a repeated warning each time the join is retried. */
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
        `To join another agent on that host, specify its port, as in ${joinHostPort(host, DEFAULT_PORT)}`,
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
 * Returns the host part of a join address. Returns undefined if the address includes a port or is an SRV name.
 * @param text a join address that was already resolved, so it is known to be valid.
 */
function hostWithoutPort(text: string): string | undefined {
  const address = text.slice(text.indexOf("/") + 1);
  if (SRV_NAME.test(address)) return undefined;
  // Use 0 to mean that no port was given. The real port cannot be 0, because the join succeeded.
  const { host, port } = splitJoinAddress(address, 0);
  return port === 0 ? host : undefined;
}
