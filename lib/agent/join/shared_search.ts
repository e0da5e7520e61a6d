/**
 * Shares the search for new members among agents that have the same `retry_join` names and `join_command`, so that a
 * thousand agents don't all call the same cloud API. See protocol.md C.15.
 */
import type { Random } from "../../base/ports.ts";
import { sampleInto } from "../../base/sampling.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { Serf } from "../../serf/serf.ts";
import { encodeText } from "../../wire/text.ts";
import type { AgentConfig } from "../config/agent_config.ts";
import { keyFingerprint } from "../diagnosis/key_fingerprint.ts";
import { parseJson } from "../diagnosis/report_exchange.ts";
import { isName } from "./join_loop.ts";

/**
 * How many random members to ask when delegating a search. The previous choice and the member with the closest name are
 * asked first.
 */
const OTHERS_MAX = 3;
/** Timeout for each reply. If none of the five candidates replies, the search is delayed by five timeouts. */
const ANSWER_MS = 2_000;

type JoinList = Pick<AgentConfig, "retryJoin" | "joinCommand" | "keepJoining">;

/**
 * Delegates the search to a deputy: a live member with the same join list whose name sorts before this agent's. The
 * deputy may delegate in turn, and the member at the end of the chain runs the search. An agent checks before every
 * search, so it takes over if its deputy fails or changes its list.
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
    // Let one extra member search per round, on average, in case the usual one lacks credentials or sees different DNS
    // records.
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
      .filter(({ name, status, isModern }) => name < own && status === MemberStatus.alive && isModern)
      .map(({ name }) => name);
    if (earlier.length === 0) return new Set();
    // Hosts with similar names usually have the same configuration.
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
        (_, answer) => resolve(answer !== undefined && parseJson(answer) === true),
      );
    });
  }
}

/**
 * Tells another agent whether this agent has the same join list.
 * @returns undefined for any other kind of request.
 */
export function answerListQuestion(list: JoinList, request: Uint8Array): Uint8Array | undefined {
  const asked = (parseJson(request) as { joins?: unknown } | null | undefined)?.joins;
  return asked === undefined
    ? undefined
    : encodeText(String(list.keepJoining && asked === fingerprintOf(list)));
}

/** Only a short hash is sent, because the command can contain secrets. */
function fingerprintOf({ retryJoin, joinCommand }: JoinList): string {
  return keyFingerprint(encodeText(JSON.stringify([retryJoin.filter(isName).sort(), joinCommand])));
}
