/** Asks the members about an event's sends and about the secrets that they use, and adds what they say to the log. */
import { ENV_FILE } from "../../app_contract/file_names.ts";
import { shuffle } from "../../base/sampling.ts";
import { tagsOf } from "../../base/service_copy.ts";
import { askTwice, fitting } from "../../peers/peer_calls.ts";
import { peersOf } from "../../peers/roster.ts";
import { hasExtension } from "../../serf/extension.ts";
import type { MemberRecord } from "../../serf/members/member_table.ts";
import { waitAtMost } from "../../support/timing.ts";
import { isValidSet } from "../../transfer/file_set.ts";
import type { Selection } from "../model/advised_command.ts";
import {
  byRank,
  type CommandSecrets,
  isByName,
  type Selector,
  type Send,
  shortHash,
} from "../model/sends.ts";
import { selectByTags, type Tagged } from "../model/tag_filters.ts";
import type { Cluster } from "../peers/cluster.ts";
import { type HostSecrets, LIST_SENDS, RECORD_SENDS, SENDS_BYTES_MAX, type SendsReply } from "./calls.ts";
import { type Recipient, Secrets } from "./choice.ts";
import { selectorOf } from "./selector.ts";
import type { SendLog } from "./send_log.ts";

/** Every member hears of every send, unless it is away. So a few of them can speak for a host that cannot. */
export const WITNESSES = 8;
const ABOUT_MAX = 64;
const PAGES_MAX = 1_000;
const TELL_MS = 1_000;

export class Inquiry {
  /** The members that have answered. `host` is undefined for one that takes no files. */
  readonly answers = new Map<string, Pick<SendsReply, "state" | "host">>();
  readonly #cluster: Cluster;
  readonly #log: SendLog;
  readonly #name: string;
  #digest = { changes: -1, text: "" };

  constructor(cluster: Cluster, log: SendLog, name: string) {
    this.#cluster = cluster;
    this.#log = log;
    this.#name = name;
  }

  get hosts(): HostSecrets[] {
    return [...this.answers.values()].flatMap(({ host }) => host ?? []);
  }

  /** A name is a secret if any host's handler lists it, or if it was ever sent as one. */
  get files(): Set<string> {
    const listed = this.hosts.flatMap(({ listed = [] }) => listed);
    return new Set([ENV_FILE, ...listed, ...this.#log.of(this.#name).map(({ file }) => file)]);
  }

  /** For a leader: asks every member, and then some of them about the members that cannot speak for themselves. */
  async askAll(): Promise<this> {
    const { roster, self, random } = this.#cluster;
    const peers = peersOf(roster);
    await this.ask([self]);
    const known = this.files.size;
    await this.ask(peers);
    // The hosts that did not know that a name is a secret have not told which copy they use.
    if (this.files.size > known) await this.ask([self, ...peers]);
    if (!this.#log.of(this.#name).some(({ to }) => isByName(to))) return this;
    const unknown = this.#recipients().filter(({ host }) => !host?.runs.length).map(({ name }) => name);
    const current = peers.filter((member) => this.answers.get(member)?.state);
    shuffle(current, random);
    for (let at = 0; at < unknown.length; at += ABOUT_MAX) {
      await this.ask(current.slice(0, WITNESSES), unknown.slice(at, at + ABOUT_MAX));
    }
    return this;
  }

  /** @param about other members whose sends to ask for. */
  async ask(members: readonly string[], about: readonly string[] = []): Promise<void> {
    const { calls, order } = this.#cluster;
    const name = this.#name;
    const files = [...this.files];
    await calls.askEach(members, async (member) => {
      const request = { name, about, files, digest: this.#ownDigest() };
      let first: SendsReply | undefined;
      for (let [page, offset] = [0, 0]; page < PAGES_MAX; page++) {
        const reply = await askTwice(() => calls.ask(member, LIST_SENDS, { ...request, offset }));
        if (reply === undefined || reply.state === "starting") return;
        first ??= reply;
        this.#log.add(name, reply.sends);
        for (const { stamp } of reply.sends) order.observeStamp(name, stamp);
        offset += reply.sends.length;
        if (!reply.isCut) return void this.answers.set(member, first);
      }
    });
  }

  /**
   * The known sends and hosts. A member that has not answered may be a host.
   * @param planned a selector that the caller is about to use. Hosts match only the tag filters that are known here.
   */
  async secrets(command?: CommandSecrets, planned: Selector = {}): Promise<Secrets> {
    const sends = this.#log.of(this.#name);
    const recipients = this.#recipients();
    const selectors = [...sends, ...command?.sends ?? []].flatMap(({ to, undone }) => [to, ...undone]);
    const groups = new Map(recipients.map(({ name }) => [name, new Set<string>()]));
    const filterSets = [planned, ...selectors].flatMap(({ tags }) => tags ? JSON.stringify(tags) : []);
    for (const filters of new Set(filterSets)) {
      const tags = new Map<string, string>(Object.entries(JSON.parse(filters)));
      const selected = await selectByTags(recipients, tags, this.#cluster.clock);
      for (const { name } of selected) groups.get(name)!.add(filters);
    }
    const hosts = recipients.map(({ name, host }): Recipient => ({
      name,
      isDown: host === undefined,
      groups: groups.get(name)!,
      runs: host?.runs ?? [],
      copies: host?.copies.filter(({ set }) => isValidSet(set)) ?? [],
    }));
    return new Secrets(sends, hosts, command);
  }

  /** See {@linkcode selectorOf}. */
  selectorFor(selection: Selection, selected: readonly MemberRecord[]): Promise<Selector> {
    return selectorOf(selection, selected.map((member) => this.#tagged(member)), this.#cluster.clock);
  }

  /** The tags by which a send selects a member. */
  #tagged({ name, tags, copies = [] }: MemberRecord): Tagged {
    const told = this.answers.get(name)?.host?.tags;
    const checked = tagsOf(copies.map((copy) => ({ ...copy, state: "passing" as const })));
    return { name, tags: new Map(told ? Object.entries(told) : [...tags, ...checked]) };
  }

  #recipients(): (Tagged & { readonly host: HostSecrets | undefined })[] {
    return this.#cluster.roster.members().flatMap((member) => {
      const { state, host } = this.answers.get(member.name) ?? {};
      return host || !state && hasExtension(member) ? { ...this.#tagged(member), host } : [];
    });
  }

  #ownDigest(): string {
    const changes = this.#log.changesOf(this.#name);
    if (this.#digest.changes !== changes) {
      this.#digest = { changes, text: digestOf(this.#log.of(this.#name)) };
    }
    return this.#digest.text;
  }
}

/** Equal for two lists whose sends to groups are the same. */
export function digestOf(sends: readonly Send[]): string {
  const facts = sends.filter(({ to }) => !isByName(to)).sort(byRank);
  return shortHash(JSON.stringify(facts.map(({ id, key, isOk, undone }) => [id, key, isOk, undone])));
}

/** Tells all members, but waits for them only briefly. This member has the sends when the call returns. */
export function tellSends(
  { calls, roster, self, clock }: Cluster,
  name: string,
  sends: readonly Send[],
): Promise<void> {
  const members = sends.length === 0 ? [] : [self, ...peersOf(roster)];
  const told = calls.askEach(members, async (member) => {
    for (let rest = sends; rest.length > 0;) {
      const page = fitting(rest, SENDS_BYTES_MAX);
      if (!await askTwice(() => calls.ask(member, RECORD_SENDS, { name, sends: page }))) return;
      rest = rest.slice(page.length);
    }
  });
  return waitAtMost(clock, told, TELL_MS);
}
