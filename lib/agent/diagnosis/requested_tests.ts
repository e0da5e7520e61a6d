/**
 * Tests links because other agents request it. A test sends packets to the address of a member. In a cluster without
 * a key, an attacker can announce members at the address of another host, and request tests of these members. The
 * agents would then flood that host. So the number of tests is limited. See protocol.md C.15.
 */
import { ipText } from "../../base/address.ts";
import type { Clock } from "../../base/ports.ts";
import type { Serf } from "../../serf/serf.ts";
import { sleep } from "../../support/timing.ts";
import type { Peers } from "./peers.ts";

/** The maximum number of members that are tested within {@linkcode REPEAT_MS}. `serf doctor -all` requests 32. */
const MEMBERS_MAX = 32;
/**
 * The minimum time between the starts of two tests of the same member. During this time, further requests are ignored.
 * A diagnosis repeats its requests only after 1.8 s, so none of them is ignored.
 */
export const REPEAT_MS = 1_000;

export class RequestedTests {
  readonly #serf: Serf;
  readonly #peers: Peers;
  readonly #clock: Clock;
  /**
   * The recently tested members, by name. An entry stays until the test has ended, and at least for
   * {@linkcode REPEAT_MS}. The value is the IP address of a member that has never answered a probe of this agent, and
   * "" for all other members. At most MEMBERS_MAX entries.
   */
  readonly #recent = new Map<string, string>();

  constructor(serf: Serf, peers: Peers, clock: Clock) {
    this.#serf = serf;
    this.#peers = peers;
    this.#clock = clock;
  }

  /**
   * Tests the links to these members. Requests above the limits are ignored. {@linkcode Peers.results}
   * returns the results after the promise has resolved.
   */
  async run(names: readonly string[]): Promise<void> {
    const tests: Promise<void>[] = [];
    const self = this.#serf.localMember().name;
    for (const name of names) {
      const member = this.#serf.member(name);
      if (member === undefined || name === self) continue;
      if (this.#recent.has(name) || this.#recent.size >= MEMBERS_MAX) continue;
      const silentIp = this.#serf.memberlist.node(name)?.hasAnswered === true ? "" : ipText(member.ip);
      // Of the members that have never answered, test only one at each IP address. Otherwise, many invented members
      // could direct much traffic to one host.
      if (silentIp !== "" && [...this.#recent.values()].includes(silentIp)) continue;
      this.#recent.set(name, silentIp);
      tests.push(this.#test(name));
    }
    await Promise.all(tests);
  }

  async #test(name: string): Promise<void> {
    await Promise.all([this.#peers.testLinks([name]), sleep(this.#clock, REPEAT_MS)]);
    this.#recent.delete(name);
  }
}
