/** Uses mDNS to discover agents on the local network, and responds to their mDNS queries. See interfaces.md 2.14. */
import type { Agent } from "../../agent/agent.ts";
import type { AgentConfig } from "../../agent/config/agent_config.ts";
import type { Address } from "../../base/address.ts";
import { type Clock, LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { errorText } from "../../base/error_text.ts";
import { joinFaultText } from "../../agent/join_fault.ts";
import type { MulticastLink, Platform } from "../../platform/platform.ts";
import { answersTo, encodeQuestion, endpointsIn, type MdnsService, serviceName } from "./mdns_packets.ts";

const PORT = 5353;
const GROUP_V4 = "224.0.0.251";
const GROUP_V6 = "ff02::fb";
const POLL_INTERVAL_MS = 60_000;
/** After a question, the agent accepts answers for this time. */
const ANSWER_WINDOW_MS = 1_000;
/** The time without a new address after which the agent joins all found addresses in one call. */
const QUIET_MS = 100;
/**
 * The maximum number of addresses that an agent joins through mDNS while its own address stays the same. The limit is
 * necessary because answers can be forged.
 */
const SEEN_MAX = 4_096;
/** The maximum number of addresses in one join. */
const BATCH_MAX = 256;

/** What {@linkcode Mdns} needs of the agent. Its option `discover` is not empty. */
export interface DiscoveringAgent extends Pick<Agent, "logger" | "tryJoin"> {
  readonly config: Pick<
    AgentConfig,
    | "discover"
    | "interfaceName"
    | "mdnsDisableIpv4"
    | "mdnsDisableIpv6"
    | "mdnsInterface"
    | "nodeName"
    | "replayOnJoin"
  >;
}

/**
 * Finds agents through mDNS, and joins them. The states:
 * ```
 * start --> asking --(ANSWER_WINDOW_MS)--> resting --(POLL_INTERVAL_MS after the question)--> asking
 * any --stop--> stopped
 * ```
 * Questions of other agents are answered in all states except `stopped`. Each address is joined only once, even if the
 * join fails. After one successful join, gossip and reconnects connect the agent to the other members. When the agent's
 * own address changes, it starts over, because its peers may have moved to addresses that it has seen before.
 */
export class Mdns {
  readonly #agent: DiscoveringAgent;
  readonly #service: MdnsService;
  readonly #clock: Clock;
  readonly #poll = new Timer(() => this.#ask());
  readonly #window = new Timer(() => this.#endAnswers());
  readonly #quiet = new Timer(() => this.#joinFound());
  // All addresses that the agent has found and accepted. At most SEEN_MAX.
  readonly #seen = new Set<string>();
  /** The agent's own address at the latest question. */
  #askedFrom: Address;
  // The found addresses that the next join contacts. At most BATCH_MAX.
  #found: string[] = [];
  #link: MulticastLink | undefined = undefined;
  #endAnswers: () => void = () => {};

  /**
   * Starts to answer questions, and sends the first question.
   * @param local has the address that the agent advertises, which can change.
   * @throws {Error} if no multicast socket can be opened, or if the cluster's name does not fit into a DNS name.
   */
  static async start(
    agent: DiscoveringAgent,
    local: { readonly address: Address },
    platform: Pick<Platform, "clock" | "hostname" | "openMulticast">,
  ): Promise<Mdns> {
    const { config } = agent;
    const { discover: cluster, nodeName } = config;
    const service = {
      service: serviceName(cluster),
      cluster,
      nodeName,
      hostName: platform.hostname(),
      get address() {
        return local.address;
      },
    };
    const mdns = new Mdns(agent, service, platform.clock);
    const interfaceName = config.mdnsInterface || config.interfaceName;
    const groups = [...config.mdnsDisableIpv4 ? [] : [GROUP_V4], ...config.mdnsDisableIpv6 ? [] : [GROUP_V6]];
    mdns.#link = await platform.openMulticast({ interfaceName, port: PORT, groups }, (packet, reply) => {
      for (const answer of answersTo(packet, service)) reply(answer);
    });
    mdns.#ask();
    return mdns;
  }

  private constructor(agent: DiscoveringAgent, service: MdnsService, clock: Clock) {
    this.#agent = agent;
    this.#service = service;
    this.#askedFrom = service.address;
    this.#clock = clock;
  }

  /** Sends no more questions and answers. Idempotent. */
  stop(): void {
    for (const timer of [this.#poll, this.#window, this.#quiet]) this.#clock.disarm(timer);
    this.#endAnswers();
    this.#link?.close();
    this.#link = undefined;
  }

  #ask(): void {
    if (this.#link === undefined) return;
    this.#clock.arm(this.#poll, POLL_INTERVAL_MS);
    this.#clock.arm(this.#window, ANSWER_WINDOW_MS);
    const { service, address } = this.#service;
    if (!address.equals(this.#askedFrom)) this.#seen.clear();
    this.#askedFrom = address;
    this.#endAnswers = this.#link.query(
      encodeQuestion(service),
      (packet) => endpointsIn(packet, service).forEach((endpoint) => this.#onFound(endpoint)),
      (error) => this.#log(LogLevel.error, `Failed to poll for new hosts: ${errorText(error)}`),
    );
  }

  #onFound(endpoint: string): void {
    if (this.#seen.has(endpoint) || this.#found.length >= BATCH_MAX || this.#seen.size >= SEEN_MAX) return;
    this.#seen.add(endpoint);
    this.#found.push(endpoint);
    this.#clock.arm(this.#quiet, QUIET_MS);
  }

  #joinFound(): void {
    const found = this.#found;
    this.#found = [];
    this.#agent.tryJoin(found, this.#agent.config.replayOnJoin).then(
      (count) => {
        if (count > 0 && this.#link !== undefined) this.#log(LogLevel.info, `Joined ${count} hosts`);
      },
      (error) => {
        if (this.#link !== undefined) this.#log(LogLevel.error, `Failed to join: ${joinFaultText(error)}`);
      },
    );
  }

  #log(level: LogLevel, text: string): void {
    this.#agent.logger.log(level, `agent.mdns: ${text}`);
  }
}
