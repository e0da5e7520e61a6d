/**
 * Lets one agent search for new members on behalf of all agents with the same `retry_join` names and `join_command`.
 * Otherwise, a thousand agents might all call the same cloud API. See protocol.md C.15.
 */
import type { Random } from "../../base/ports.ts";
import { sampleInto } from "../../base/sampling.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { Serf } from "../../serf/serf.ts";
import { decodeJson } from "../../wire/json.ts";
import { encodeText } from "../../wire/text.ts";
import type { AgentConfig } from "../config/agent_config.ts";
import { keyFingerprint } from "../diagnosis/key_fingerprint.ts";
import { isName } from "./join_loop.ts";

/** Maximum number of random members that this agent asks to search on its behalf. */
const OTHERS_MAX = 3;
/** How long to wait for each member's reply. The agent asks up to five members, one at a time. */
const ANSWER_MS = 2_000;

type JoinList = Pick<AgentConfig, "retryJoin" | "joinCommand" | "keepJoining">;

/**
 * Decides whether this agent searches for new members itself, or delegates the search to a "deputy".
 *
 * A deputy must be alive, use the same join settings, and have a name that sorts before this agent's name. For example,
 * `c` delegates to `b`, and `b` delegates to `a`, so only `a` searches.
 *
 * A deputy can fail or be reconfigured, so the choice is repeated before every search. Candidates are tried in order:
 * 1. The previous deputy.
 * 2. The member whose name sorts immediately before this agent's name.
 * 3. A few random members.
 */
export class SharedSearch {
  readonly #serf: Serf;
  readonly #list: JoinList;
  readonly #random: Random;
  #deputy: string | undefined = undefined;

  constructor(serf: Serf, list: JoinList, random: Random) {
    this.#serf = serf;
    this.#list = list;
    this.#random = random;
  }

  /** Resolves to true if this agent must run the next search itself. */
  async isInCharge(): Promise<boolean> {
    // Occasionally run the search locally anyway, with probability 1/N in a cluster of N members. The member that
    // normally searches may lack credentials or see different DNS records.
    if (this.#random.below(this.#serf.memberlist.aliveCount) === 0) return true;
    for (const name of this.#candidates()) {
      if (!await this.#hasSameList(name)) continue;
      this.#deputy = name;
      return false;
    }
    return true;
  }

  #candidates(): Set<string> {
    const own = this.#serf.memberlist.local.name;
    const others: string[] = [];
    const earlier = this.#serf.members()
      .filter(({ name, status, isExtended }) => name < own && status === MemberStatus.alive && isExtended)
      .map(({ name }) => name);
    if (earlier.length === 0) return new Set();
    // Prefer the member with the closest name, because hosts with similar names usually have the same configuration.
    const nearest = earlier.reduce((a, b) => a > b ? a : b);
    sampleInto(earlier, OTHERS_MAX, this.#random, (name) => name !== nearest, others);
    return new Set([...earlier.filter((name) => name === this.#deputy), nearest, ...others]);
  }

  #hasSameList(name: string): Promise<boolean> {
    const serf = this.#serf;
    const question = encodeText(JSON.stringify({ joins: fingerprintOf(this.#list) }));
    if (serf.state !== "alive" || serf.member(name) === undefined) return Promise.resolve(false);
    return new Promise((resolve) => {
      serf.ask(
        name,
        question,
        ANSWER_MS,
        (_, answer) => resolve(answer !== undefined && decodeJson(answer) === true),
      );
    });
  }
}

/** Tells another agent whether this agent searches for members using the same DNS names and `join_command`. */
export function answerListQuestion(list: JoinList, fingerprint: unknown): Uint8Array {
  return encodeText(String(list.keepJoining && fingerprint === fingerprintOf(list)));
}

/** Hashes the join settings. Agents exchange only this short hash, because `join_command` can contain secrets. */
function fingerprintOf({ retryJoin, joinCommand }: JoinList): string {
  return keyFingerprint(encodeText(JSON.stringify([retryJoin.filter(isName).sort(), joinCommand])));
}
