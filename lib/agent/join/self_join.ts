/**
 * An address without a port has the agent's own port, as in HashiCorp's agent. So a second agent on a host joins only
 * itself with `-join=127.0.0.1`, and that succeeds. This file warns of it.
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
  /** An agent that is alone repeats its join, but one line is enough. */
  #hasWarned = false;

  constructor(agent: AgentParts, platform: Pick<Platform, "interfaces">) {
    this.#agent = agent;
    this.#platform = platform;
  }

  /** Call it at the end of a join. */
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

/** @param text has been resolved, so it is valid. @returns undefined if it has a port, or SRV records give one. */
function hostWithoutPort(text: string): string | undefined {
  const address = text.slice(text.indexOf("/") + 1);
  if (SRV_NAME.test(address)) return undefined;
  // No join succeeds at port 0.
  const { host, port } = splitJoinAddress(address, 0);
  return port === 0 ? host : undefined;
}
