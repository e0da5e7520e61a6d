/**
 * Searches the cluster for a deployment's files. Most searches ask a few members first, and ask more only if the
 * replies are inconclusive.
 */
import { shuffle } from "../../base/sampling.ts";
import { type FileSet, isValidSet } from "../../transfer/file_set.ts";
import { type Cluster, peersOf } from "../peers/cluster.ts";
import type { PeerCall } from "../peers/peer_calls.ts";
import { FIND, type FindReply, type FindRequest, HOLDS, type KnownSet } from "./calls.ts";
import { isEmptySet } from "./empty_set.ts";
import { newestSet } from "./set_policy.ts";

/** The number of members that are asked at first. It doubles each time. */
const FIRST_WAVE = 8;
/** A search that its caller repeats asks at most this many random members. */
const REPEATED_MAX = 120;
/**
 * The search for the set of an event ends when this many members with a set have answered. The newest of their sets
 * wins.
 */
const REPLIES_ENOUGH = 32;
const HOLDERS_MAX = 8;

export class SetSearch {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /**
   * The set of the deployment with the revision in the request, if one of some random members knows it. The empty set
   * counts only if none of them knows another, because hosts can return to one payload with and without files.
   */
  async byRevision(request: FindRequest): Promise<FileSet | undefined> {
    const isEnough = (replies: readonly FindReply[]) => exactMatchIn(replies) !== undefined;
    const members = this.#members().slice(0, REPEATED_MAX);
    const replies = [...(await this.#ask(FIND, request, members, isEnough)).values()];
    return exactMatchIn(replies) ?? replies.flatMap(({ match }) => match ?? []).find(isEmptySet);
  }

  /**
   * The set with the id in the request.
   * @param likely a member that probably has it. Only this member itself is asked before it.
   */
  async byId(request: FindRequest, likely: string): Promise<FileSet | undefined> {
    const { roster, calls } = this.#cluster;
    const isNamed = ({ match }: FindReply) =>
      match !== undefined && match.id === request.id && isValidSet(match);
    for (const member of [roster.localMember().name, likely]) {
      const reply = await calls.ask(member, FIND, request);
      if (reply !== undefined && isNamed(reply)) return reply.match;
    }
    const replies = await this.#ask(FIND, request, this.#members(), (all) => all.some(isNamed));
    return [...replies.values()].find(isNamed)?.match;
  }

  /** The set that other hosts have taken for this deployment, or else the newest one for its version. */
  async forEvent(request: FindRequest): Promise<FileSet | undefined> {
    const isEnough = (replies: readonly FindReply[]) =>
      exactMatchIn(replies) !== undefined ||
      replies.filter(({ sets }) => sets.length > 0).length >= REPLIES_ENOUGH &&
        newestSet(knownIn(replies)) !== undefined;
    const replies = [...(await this.#ask(FIND, request, this.#members(), isEnough)).values()];
    return exactMatchIn(replies) ?? newestSet(knownIn(replies));
  }

  /** What all members know about a version. */
  async knownSets(name: string, version: string): Promise<KnownSet[]> {
    const { calls } = this.#cluster;
    const replies = await calls.askEach(
      this.#members(),
      (member) => calls.ask(member, FIND, { name, version }),
    );
    return knownIn([...replies.values()]);
  }

  /**
   * Members with the whole set, or else with parts of it.
   * @param likely members that are asked first, one at a time. The download knows them already.
   */
  async holders({ digest }: FileSet, likely: readonly string[]): Promise<string[]> {
    const { roster, calls } = this.#cluster;
    const peers = this.#members().slice(1, REPEATED_MAX).filter((member) => !likely.includes(member));
    for (const member of likely.filter((name) => name !== roster.localMember().name)) {
      if ((await calls.ask(member, HOLDS, { digest }))?.isWhole) return [member];
    }
    const replies = [
      ...await this.#ask(HOLDS, { digest }, peers, (all) => all.some(({ isWhole }) => isWhole)),
    ];
    const holding = replies.filter(([, { hasPart }]) => hasPart);
    holding.sort(([, a], [, b]) => Number(b.isWhole) - Number(a.isWhole));
    return holding.slice(0, HOLDERS_MAX).map(([member]) => member);
  }

  /** This member, and then the others in a random order. */
  #members(): string[] {
    const { roster, random } = this.#cluster;
    const peers = peersOf(roster);
    shuffle(peers, random);
    return [roster.localMember().name, ...peers];
  }

  /** Asks the members in waves that double in size, until the replies are enough. */
  async #ask<Request, Reply>(
    call: PeerCall<Request, Reply>,
    request: NoInfer<Request>,
    members: readonly string[],
    isEnough: (replies: readonly Reply[]) => boolean,
  ): Promise<Map<string, Reply>> {
    const { calls } = this.#cluster;
    const replies = new Map<string, Reply>();
    for (let at = 0; at < members.length; at += at + FIRST_WAVE) {
      const wave = await calls.askEach(
        members.slice(at, 2 * at + FIRST_WAVE),
        (member) => calls.ask(member, call, request),
      );
      for (const [member, reply] of wave) replies.set(member, reply);
      if (isEnough([...replies.values()])) break;
    }
    return replies;
  }
}

function exactMatchIn(replies: readonly FindReply[]): FileSet | undefined {
  return replies.find(({ match }) => match !== undefined && isValidSet(match))?.match;
}

function knownIn(replies: readonly FindReply[]): KnownSet[] {
  return replies.flatMap(({ sets }) => sets).filter(({ set }) => isValidSet(set));
}
