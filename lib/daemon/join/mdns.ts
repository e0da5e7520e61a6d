/** Uses mDNS to discover agents on the local network, and responds to their mDNS queries. See joining.md. */
import type { Agent } from "../../agent/agent.ts";
import type { AgentConfig } from "../../agent/config/agent_config.ts";
import type { JoinResult } from "../../agent/contact.ts";
import { literalJoinAddress } from "../../agent/resolver.ts";
import type { Address } from "../../base/address.ts";
import { JoinError } from "../../base/errors.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { errorText } from "../../base/error_text.ts";
import { joinFaultText } from "../../agent/join_fault.ts";
import type { MulticastLink, Platform } from "../../platform/platform.ts";
import { MdnsAddresses } from "./mdns_addresses.ts";
import { answersTo, encodeQuestion, endpointsIn, type MdnsService, serviceName } from "./mdns_packets.ts";

const PORT = 5353;
const GROUP_V4 = "224.0.0.251";
const GROUP_V6 = "ff02::fb";
const POLL_INTERVAL_MS = 60_000;
/** After a question, the agent accepts answers for this time. A busy host can need a second just to send it. */
const ANSWER_WINDOW_MS = 3_000;
/** Once no new address has arrived for this long, the agent joins all discovered addresses in one call. */
const QUIET_MS = 100;
/** Rate limit for logging failed retries, which can go on for as long as the agent runs. */
const LINES_BURST = 2;
const LINES_PER_SECOND = 1 / 3_600;

/** What {@linkcode Mdns} needs from the agent. The `discover` option must be set. */
export interface DiscoveringAgent extends Pick<Agent, "contact" | "followJoin" | "logger"> {
  readonly serf: Pick<Agent["serf"], "memberlist" | "members" | "state">;
  readonly reporter: Pick<Agent["reporter"], "hasMet" | "onJoin">;
  readonly config: Pick<
    AgentConfig,
    | "discover"
    | "interfaceName"
    | "keepJoining"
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
 * Questions of other agents are answered in all states except `stopped`.
 *
 * The agent joins the answering addresses that are not in its member list: new addresses at once, and the others when
 * the answers end. Failed members are left to Serf's reconnect, which also fetches the events that were missed.
 */
export class Mdns {
  readonly #agent: DiscoveringAgent;
  readonly #service: MdnsService;
  readonly #clock: Clock;
  readonly #poll = new Timer(() => this.#ask());
  readonly #window = new Timer(() => this.#onAnswersEnded());
  readonly #quiet = new Timer(() => this.#joinFound());
  readonly #addresses = new MdnsAddresses();
  readonly #retryLog: LogLimiter;
  /** The new addresses that the next join contacts. {@linkcode MdnsAddresses} limits their number. */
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
    mdns.#link = await platform.openMulticast({ interfaceName, port: PORT, groups }, {
      onPacket: (packet, reply) => answersTo(packet, service).forEach((answer) => reply(answer)),
      onSkipped: (name, group, reason) =>
        mdns.#log(
          LogLevel.warn,
          `Failed to listen for ${group} on ${name}: ${reason}. Agents on that network may not ` +
            "find this one. Check the interface, or choose another with -mdns-iface",
        ),
    });
    mdns.#ask();
    return mdns;
  }

  private constructor(agent: DiscoveringAgent, service: MdnsService, clock: Clock) {
    this.#agent = agent;
    this.#service = service;
    this.#clock = clock;
    this.#retryLog = new LogLimiter(clock, agent.logger, LINES_BURST, LINES_PER_SECOND);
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
    const listed = this.#listed();
    // A new agent joins itself too, as HashiCorp's does. If nobody else answers, that founds the cluster.
    if (this.#agent.serf.memberlist.isNew) listed.delete(String(address));
    this.#addresses.beginPoll();
    this.#endAnswers = this.#link.query(
      encodeQuestion(service),
      (packet) => endpointsIn(packet, service).forEach((endpoint) => this.#onFound(endpoint, listed)),
      (error) => this.#log(LogLevel.error, `Failed to poll for new hosts: ${errorText(error)}`),
    );
  }

  /** The address of every listed member, even if it failed or left. */
  #listed(): Set<string> {
    return new Set(this.#agent.serf.members().map(({ address }) => String(address)));
  }

  #onFound(endpoint: string, listed: ReadonlySet<string>): void {
    // An IPv6 address has several spellings. Use the one that the member list uses.
    const address = String(literalJoinAddress(endpoint, PORT) ?? endpoint);
    if (!this.#addresses.onAnswer(address, listed.has(address))) return;
    this.#found.push(address);
    this.#clock.arm(this.#quiet, QUIET_MS);
  }

  #joinFound(): void {
    const found = this.#found;
    const { replayOnJoin } = this.#agent.config;
    this.#found = [];
    this.#agent.followJoin(found, replayOnJoin, this.#contact(found, replayOnJoin)).then(
      (count) => this.#onJoined(count),
      (error) => this.#onFailed(error, this.#agent.logger),
    );
  }

  #onAnswersEnded(): void {
    const { config, reporter, serf } = this.#agent;
    this.#endAnswers();
    if (serf.state !== "alive" || !config.keepJoining && serf.memberlist.aliveCount > 1) return;
    const retries = this.#addresses.takeRetries(this.#listed());
    if (retries.length === 0) return;
    // Without a replay, an agent that has had peers would discard the events that it missed or that are in transit.
    this.#contact(retries, config.replayOnJoin || reporter.hasMet).then(({ contacted }) => {
      reporter.onJoin(retries, "");
      this.#onJoined(contacted);
    }, (error) => this.#onFailed(error, this.#retryLog));
  }

  /** Joins the addresses, and records the result for each. @throws {JoinError} if no address was reached. */
  async #contact(addresses: readonly string[], replay: boolean): Promise<JoinResult> {
    const record = ({ failures }: Pick<JoinResult, "failures">) => {
      const listed = this.#listed();
      const causes = new Map(failures.map(({ index, cause }) => [index, cause]));
      addresses.forEach((address, i) => this.#addresses.onTried(address, causes.get(i), listed.has(address)));
    };
    const join = this.#agent.contact(addresses, replay);
    record(await join.catch((error) => error instanceof JoinError ? error : { failures: [] }));
    return join;
  }

  #onJoined(count: number): void {
    if (this.#link !== undefined) this.#log(LogLevel.info, `Joined ${count} hosts`);
  }

  #onFailed(error: unknown, logger: Logger): void {
    if (this.#link === undefined) return;
    logger.log(LogLevel.error, `agent.mdns: Failed to join: ${joinFaultText(error)}`);
  }

  #log(level: LogLevel, text: string): void {
    this.#agent.logger.log(level, `agent.mdns: ${text}`);
  }
}
