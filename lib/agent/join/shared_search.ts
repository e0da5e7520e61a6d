/**
 * Lets agents with the same names in `retry_join` and the same `join_command` share the search for more members, so that a
 * thousand of them do not each call a cloud's API. See protocol.md C.15.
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

/** The number of random members that are asked before a search, after the last deputy and the nearest name. */
const OTHERS_MAX = 3;
/** The time for one answer. If all are missing, the search is late by five times this. */
const ANSWER_MS = 2_000;

type JoinList = Pick<AgentConfig, "retryJoin" | "joinCommand" | "keepJoining">;

/**
 * An agent leaves the search to a deputy: a live member with the same list and a name that sorts before its own. The deputy
 * can have one too, but the first of them has none, and searches. An agent asks before each search, so it takes over when
 * its deputy has failed or has another list.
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

  /** Resolves to true if this agent must make the next search itself. */
  async isInCharge(): Promise<boolean> {
    // On average, one more member searches in each round. The first one may lack credentials, or see other DNS records.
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

/** Answers the question of another agent whether this one has the same list. @returns undefined for other requests. */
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
