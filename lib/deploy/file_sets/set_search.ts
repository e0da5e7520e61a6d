/**
 * Searches the cluster for a deployment's files. Most searches ask a few members first, and ask more only if the
 * replies are inconclusive.
 */
import { shuffle } from "../../base/sampling.ts";
import { peersOf } from "../../peers/roster.ts";
import { type FileSet, isValidSet } from "../../transfer/file_set.ts";
import type { SentSet } from "../model/origins.ts";
import type { VersionIdentity } from "../model/version_identity.ts";
import type { Cluster } from "../peers/cluster.ts";
import type { PeerCall } from "../../peers/peer_calls.ts";
import { FIND, type FindReply, type FindRequest, HOLDS, type KnownSet } from "./calls.ts";
import { isEmptySet } from "./empty_set.ts";
import { buildsOf } from "./set_policy.ts";

/** How many members to ask in the first wave. Each later wave is twice as large. */
const FIRST_WAVE = 8;
/** Maximum number of random members to ask in a search that the caller will retry. */
export const REPEATED_MAX = 120;
/** The search for a plain event's set stops once this many members have replied with a set. */
const REPLIES_ENOUGH = 32;
const HOLDERS_MAX = 8;

/** A set, and the members that have told of it. */
export interface FoundSet {
  readonly set: SentSet;
  readonly witnesses: readonly string[];
}

export class SetSearch {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /**
   * Asks a random sample of members for the set deployed at the requested revision. Returns the empty set only if none
   * of them knows another, because some hosts may roll back to a payload with files and others without.
   */
  async byRevision(request: FindRequest): Promise<FoundSet | undefined> {
    const members = this.#members().slice(0, REPEATED_MAX);
    const replies = await this.#ask(FIND, request, members, (all) => matchesIn(all).length > 0);
    const all = [...replies.values()];
    const set = matchesIn(all)[0] ?? all.flatMap(({ match }) => match ?? []).find(isEmptySet);
    return set && { set, witnesses: witnessesOf(replies, set) };
  }

  /**
   * Finds the set with the requested ID.
   * @param likely a member that probably has the set. It is asked right after the local member.
   */
  async byId(request: FindRequest, likely: string): Promise<SentSet | undefined> {
    const { self, calls } = this.#cluster;
    const isNamed = ({ match }: FindReply) =>
      match !== undefined && match.id === request.id && isValidSet(match);
    for (const member of [self, likely]) {
      const reply = await calls.ask(member, FIND, request);
      if (reply !== undefined && isNamed(reply)) return reply.match;
    }
    const replies = await this.#ask(FIND, request, this.#members(), (all) => all.some(isNamed));
    return [...replies.values()].find(isNamed)?.match;
  }

  /** Finds the version's sets, and the one that another host has used for this deployment, if any. */
  async forEvent(
    request: FindRequest,
  ): Promise<{ match: SentSet | undefined; known: KnownSet[]; witnessesOf(set: SentSet): string[] }> {
    const isEnough = (replies: readonly FindReply[]) =>
      replies.filter(({ sets }) => sets.length > 0).length >= REPLIES_ENOUGH &&
      buildsOf(knownIn(replies), []).length > 0;
    const replies = await this.#ask(FIND, request, this.#members(), isEnough);
    const all = [...replies.values()];
    return { match: matchesIn(all)[0], known: knownIn(all), witnessesOf: (set) => witnessesOf(replies, set) };
  }

  /** Asks every member which sets it knows for a version. */
  async knownSets(name: string, version: string): Promise<KnownSet[]> {
    const replies = await this.#cluster.calls.askAll(this.#members(), FIND, { name, version });
    return knownIn([...replies.values()]);
  }

  /** True if a live member has all files of a version. */
  async hasWhole(name: string, { version, files }: VersionIdentity): Promise<boolean> {
    return (await this.knownSets(name, version)).some(({ set, isWhole }) => set.id === files && isWhole);
  }

  /**
   * Finds members that have the set, preferring those that have all of it.
   * @param likely members to ask first, one at a time. The download already knows about them.
   */
  async holders({ digest }: FileSet, likely: readonly string[]): Promise<string[]> {
    const { self, calls } = this.#cluster;
    const peers = this.#members().slice(1, REPEATED_MAX).filter((member) => !likely.includes(member));
    for (const member of likely.filter((name) => name !== self)) {
      if ((await calls.ask(member, HOLDS, { digest }))?.isWhole) return [member];
    }
    const replies = await this.#ask(HOLDS, { digest }, peers, (all) => all.some(({ isWhole }) => isWhole));
    const holding = [...replies].filter(([, { hasPart }]) => hasPart);
    holding.sort(([, a], [, b]) => Number(b.isWhole) - Number(a.isWhole));
    return holding.slice(0, HOLDERS_MAX).map(([member]) => member);
  }

  /** This member, and then the others in a random order. */
  #members(): string[] {
    const { roster, self, random } = this.#cluster;
    const peers = peersOf(roster);
    shuffle(peers, random);
    return [self, ...peers];
  }

  /** Asks the members in waves that double in size, until `isEnough` returns true. */
  async #ask<Request, Reply>(
    call: PeerCall<Request, Reply>,
    request: NoInfer<Request>,
    members: readonly string[],
    isEnough: (replies: readonly Reply[]) => boolean,
  ): Promise<Map<string, Reply>> {
    const { calls } = this.#cluster;
    const replies = new Map<string, Reply>();
    for (let at = 0; at < members.length; at += at + FIRST_WAVE) {
      const wave = await calls.askAll(members.slice(at, 2 * at + FIRST_WAVE), call, request);
      for (const [member, reply] of wave) replies.set(member, reply);
      if (isEnough([...replies.values()])) break;
    }
    return replies;
  }
}

function witnessesOf(replies: ReadonlyMap<string, FindReply>, { id }: SentSet): string[] {
  const knows = ({ match, sets }: FindReply) => match?.id === id || sets.some(({ set }) => set.id === id);
  return [...replies].filter(([, reply]) => knows(reply)).map(([member]) => member);
}

function matchesIn(replies: readonly FindReply[]): SentSet[] {
  return replies.flatMap(({ match }) => match ?? []).filter(isValidSet);
}

function knownIn(replies: readonly FindReply[]): KnownSet[] {
  return replies.flatMap(({ sets }) => sets).filter(({ set }) => isValidSet(set) || isEmptySet(set));
}
