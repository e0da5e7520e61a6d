/**
 * Runs link tests on behalf of other agents. See protocol.md C.15.
 *
 * The tests are rate-limited to prevent abuse. In an unencrypted cluster, an attacker could register fake members at a
 * victim's address and flood the victim with test packets.
 */
import { ipText } from "../../base/address.ts";
import type { Clock } from "../../base/ports.ts";
import type { Serf } from "../../serf/serf.ts";
import { sleep } from "../../support/timing.ts";
import type { Peers } from "./peers.ts";

/**
 * Maximum number of members to test per {@linkcode REPEAT_MS}. This is enough for `serf doctor -all`, which asks each
 * agent to test up to 32 members.
 */
const MEMBERS_MAX = 32;
/**
 * Minimum interval between tests of the same member. More frequent requests are ignored. A normal diagnosis stays
 * within this limit, because its rounds are at least 1.8 s apart.
 */
export const REPEAT_MS = 1_000;

export class RequestedTests {
  readonly #serf: Serf;
  readonly #peers: Peers;
  readonly #clock: Clock;
  /**
   * The names of recently tested members, used for rate limiting. Holds at most MEMBERS_MAX entries.
   *
   * A member that has never answered this agent's probes maps to its IP address. All other members map to "". An entry
   * is removed once the test has finished and {@linkcode REPEAT_MS} has elapsed.
   */
  readonly #recent = new Map<string, string>();

  constructor(serf: Serf, peers: Peers, clock: Clock) {
    this.#serf = serf;
    this.#peers = peers;
    this.#clock = clock;
  }

  /**
   * Tests the links to these members, skipping any that would exceed the limits. Once the promise resolves, the results
   * are available from {@linkcode Peers.results}.
   */
  async run(names: readonly string[]): Promise<void> {
    const tests: Promise<void>[] = [];
    const self = this.#serf.localMember().name;
    for (const name of names) {
      const member = this.#serf.member(name);
      if (member === undefined || name === self) continue;
      if (this.#recent.has(name) || this.#recent.size >= MEMBERS_MAX) continue;
      const silentIp = this.#serf.memberlist.node(name)?.hasAnswered === true ? "" : ipText(member.ip);
      // A member that has never answered a probe may be fake, so test only one such member per IP address. Otherwise,
      // an attacker could flood a victim by registering many fake members at the victim's address.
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
