/**
 * Keeps a running agent connected to its cluster. Contacts the configured join addresses and the members in the
 * snapshot, and watches for changes to the host's IP address.
 */
import { type AddressMoves, AddressWatch } from "../../agent/address_watch.ts";
import { chooseBind, choosePrivate, isWildcard } from "../../agent/config/address_choice.ts";
import { type JoiningMember, JoinLoop, type JoinPlan } from "../../agent/join/join_loop.ts";
import { knownPeers } from "../../agent/join/known_peers.ts";
import { SharedSearch } from "../../agent/join/shared_search.ts";
import { shellCommand } from "../../base/shell_command.ts";
import type { AgentProcess } from "../listeners.ts";
import { JoinCommand } from "./join_command.ts";
import { RetryJoin } from "./retry_join.ts";
import { StartJoins } from "./start_joins.ts";

export class AgentJoins {
  readonly #process: AgentProcess;
  readonly #command: JoinCommand | undefined;
  readonly #retry: RetryJoin | undefined;
  readonly #loop: JoinLoop;
  readonly #address: AddressWatch | undefined;

  /**
   * Call this after joining the `start_join` addresses.
   * @param onGivenUp called when `retry_max_attempts` are used up.
   */
  constructor(process: AgentProcess, onGivenUp: () => void) {
    const { agent, config, logger, platform } = process;
    this.#process = process;
    if (config.joinCommand !== "") this.#command = new JoinCommand(config.joinCommand, platform, logger);
    if (config.retryJoin.length > 0 || this.#command !== undefined) {
      this.#retry = new RetryJoin(agent, platform.clock, onGivenUp);
    }
    this.#loop = new JoinLoop(this.#member(), this.#plan(), platform.clock, logger);
    agent.reporter.rejoinFault = () => this.#loop.rejoinFault;
    if (config.advertise === undefined) {
      this.#address = new AddressWatch(agent.serf.memberlist, movesOf(process), platform, logger);
    }
  }

  /** Resolves at the end of the first attempt to join, or earlier if another member has joined. Never rejects. */
  start(): Promise<void> {
    const { agent } = this.#process;
    this.#address?.start();
    return new Promise((resolve) => {
      const unsubscribe = agent.onEvent(({ type }) => {
        if (type === "member-join" && !this.#loop.isAlone) resolve();
      });
      void this.#loop.start().then(unsubscribe).then(resolve);
    });
  }

  stop(): void {
    for (const part of [this.#loop, this.#retry, this.#command, this.#address]) part?.stop();
  }

  #plan(): JoinPlan {
    const { agent, config, platform } = this.#process;
    const command = this.#command;
    return {
      addresses: config.retryJoin,
      command: command && (() => command.addresses()),
      whenAlone: config.startJoin.length > 0 ? new StartJoins(agent, platform.random) : undefined,
      snapshotSearch: config.keepJoining ? "full" : "none",
      pauseMaxMs: config.retryIntervalMs,
      replay: config.replayOnJoin,
      keepJoining: config.keepJoining,
    };
  }

  #member(): JoiningMember {
    const { agent, config, platform } = this.#process;
    const { serf, reporter } = agent;
    const retry = this.#retry;
    const clusterFlag = config.cluster && ` -cluster=${config.cluster}`;
    const search = new SharedSearch(serf, config, platform.random);
    return {
      serf,
      contact: (contacts, replay, choice) => agent.contact(contacts, replay, choice),
      get retryAtMs() {
        return retry?.dueMs ?? Infinity;
      },
      onAttempt: (listed, withFallbacks) => {
        retry?.onAttempt(listed);
        void withFallbacks.then(({ failures }) => reporter.onAddressesFailed(failures));
      },
      howToJoin: (address) => `run: ${shellCommand(`serf join${clusterFlag}`, { name: address })}`,
      isInCharge: () => search.isInCharge(),
      onFound: (addresses) => reporter.onJoin(addresses, ""),
    };
  }
}

/** The agent moves to the address that it would choose after a restart. */
function movesOf({ agent, config, settings, platform }: AgentProcess): AddressMoves {
  if (isWildcard(config.bind.host)) {
    return { choose: choosePrivate, peers: () => knownPeers(agent.serf, config.retryJoin) };
  }
  return {
    choose: async (interfaces) => {
      const host = {
        interfaces: () => interfaces,
        hasInterface: (name: string) => platform.hasInterface(name),
        resolveHost: (name: string) => platform.resolveHost(name),
      };
      return (await chooseBind(settings, host, () => {})).host;
    },
    listenAt: (host) => agent.transport.rebind?.(host),
  };
}
