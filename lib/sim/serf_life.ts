/** A simulated node that runs Serf. */
import type { Address } from "../base/address.ts";
import type { JoinFailure } from "../base/errors.ts";
import type { CorePorts, Storage } from "../base/ports.ts";
import { MemberHistory } from "../report/member_history.ts";
import type { Keyring } from "../memberlist/network/keyring.ts";
import type { Memberlist } from "../memberlist/memberlist.ts";
import type { MemberlistOptions } from "../memberlist/options.ts";
import type { QueryEvent, SerfEvent, UserEvent } from "../serf/events.ts";
import type { SerfPorts } from "../serf/serf_ports.ts";
import { MEMBER_STATUS_NAMES } from "../serf/members/member.ts";
import { resolveSerfOptions, type SerfOptions } from "../serf/options.ts";
import { Serf } from "../serf/serf.ts";
import type { SimLife, SimNode } from "./sim_node.ts";
import { SIM_REGEX } from "./sim_regex.ts";

/** The options of one simulated node. */
export interface SerfLifeOptions {
  readonly options?: Partial<Omit<SerfOptions, "memberlist">> | undefined;
  readonly memberlist?: Partial<MemberlistOptions> | undefined;
  readonly keyring?: Keyring | undefined;
  /** The address that the node advertises. @default {the node's address} */
  readonly advertise?: Address | undefined;
  readonly saveKeys?: SerfPorts["saveKeys"] | undefined;
  /** The snapshot file. If undefined, the node has no snapshot. */
  readonly storage?: Storage | undefined;
  /** The file that stores the node's positions in the user event logs. Requires a snapshot. */
  readonly eventStorage?: Storage | undefined;
  /** Called when another node requests a report about this node. Returns the report, or null if there is none. */
  readonly onReportRequest?: SerfPorts["onReportRequest"] | undefined;
  /**
   * True if the node records what it observes about other members, in {@linkcode SerfLife.history}. @default {false}
   */
  readonly remembers?: boolean;
  readonly onQuery?: ((query: QueryEvent) => void) | undefined;
  readonly onEvent?: ((event: SerfEvent) => void) | undefined;
  /** Called when the node has shut itself down, because another node with the same name won the vote. */
  readonly onQuit?: (() => void) | undefined;
}

/** The status of a member in one node's table; "unknown" when the table does not have the member. */
export type MemberSight = typeof MEMBER_STATUS_NAMES[number] | "unknown";

/**
 * The Serf instance of a simulated node. Each start of the node creates a new instance. The node records the type and
 * the name of each event. For member events, it records the member's name.
 */
export class SerfLife implements SimLife {
  readonly serf: Serf;
  readonly history: MemberHistory | undefined;
  /** The user events that the node has delivered, in order. */
  readonly userEvents: UserEvent[] = [];
  readonly queries: QueryEvent[] = [];
  /** True if the node has shut itself down. */
  quit = false;

  constructor(node: SimNode<SerfLife>, ports: CorePorts, chosen: SerfLifeOptions) {
    const options = resolveSerfOptions({
      ...chosen.options,
      memberlist: { ...chosen.memberlist, name: node.name },
    });
    this.history = chosen.remembers === true ? new MemberHistory(ports.clock) : undefined;
    const serfPorts = {
      ...ports,
      regex: SIM_REGEX,
      saveKeys: chosen.saveKeys,
      storage: chosen.storage,
      eventStorage: chosen.eventStorage,
      onReportRequest: chosen.onReportRequest,
      observer: this.history,
      onSelfShutdown: () => {
        this.quit = true;
        chosen.onQuit?.();
      },
    };
    this.serf = new Serf(options, { address: chosen.advertise ?? node.address }, serfPorts, (event) => {
      this.#onEvent(node, event, chosen);
    }, chosen.keyring);
  }

  #onEvent(node: SimNode<SerfLife>, event: SerfEvent, chosen: SerfLifeOptions): void {
    if (event.type === "user") {
      this.userEvents.push(event);
      node.record(event.type, event.name);
    } else if (event.type === "query") {
      this.queries.push(event);
      node.record(event.type, event.name);
      chosen.onQuery?.(event);
    } else {
      for (const member of event.members) node.record(event.type, member.name);
    }
    chosen.onEvent?.(event);
  }

  get memberlist(): Memberlist {
    return this.serf.memberlist;
  }

  start(): void {
    this.serf.start();
  }

  stop(): void {
    this.serf.shutdown();
  }

  join(
    addresses: readonly Address[],
    done: (contacted: number, failures: readonly JoinFailure[]) => void,
  ): void {
    this.serf.join(addresses, false, (result) => done(result.contacted, result.failures));
  }

  leave(done: (error?: Error) => void): void {
    this.serf.leave(done);
  }

  /** Returns the status of the member `name` in this node's table. */
  sight(name: string): MemberSight {
    const member = this.serf.member(name);
    return member === undefined ? "unknown" : MEMBER_STATUS_NAMES[member.status];
  }

  /** The status of all members in this node's table: `{n0: "alive", n1: "failed"}`. */
  get view(): Record<string, MemberSight> {
    return Object.fromEntries(
      this.serf.members().map(({ name, status }) => [name, MEMBER_STATUS_NAMES[status]]),
    );
  }

  setTags(tags: Record<string, string>, done: (error?: Error) => void = () => {}): void {
    this.serf.setTags(new Map(Object.entries(tags)), done);
  }
}
