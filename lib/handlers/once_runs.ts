/**
 * Keeps a returning member from repeating a `once` run that another member took on while it was gone.
 *
 * The returning member cannot work that out from its own member list, because it doesn't know who was listed as alive
 * when the event was sent. So it asks the members that would have been chosen in its place, and skips the run only if
 * one of them says that it took it.
 */
import { createHash } from "node:crypto";
import { encodeText } from "../base/byte_text.ts";
import { NO_BYTES } from "../base/bytes.ts";
import { setNewest } from "../base/newest_entries.ts";
import type { UserEvent } from "../serf/events.ts";
import { type ClusterView, substitutesFor } from "./chosen_member.ts";
import { tagsText } from "./edited_handlers.ts";

/** How many runs a member remembers. */
const TAKEN_MAX = 4_096;
/** How many members to ask. The one that took the run comes first, unless others have joined since. */
const ASKED_MAX = 4;
/** The most runs in one request. */
const KEYS_MAX = 1_024;

/** Asks a member which of these runs it took. Resolves to none if it doesn't answer. Never rejects. */
export type AskTaken = (member: string, keys: readonly string[]) => Promise<readonly string[]>;

interface Question {
  readonly keys: string[];
  readonly answer: Promise<readonly string[]>;
}

export class OnceRuns {
  ask: AskTaken = () => Promise.resolve([]);
  readonly #cluster: ClusterView;
  readonly #taken = new Map<string, true>();
  /** For each member, the question that has not been sent yet. */
  readonly #unsent = new Map<string, Question>();

  /** @param taken the runs from before a restart, oldest first. */
  constructor(cluster: ClusterView, taken: readonly string[]) {
    this.#cluster = cluster;
    for (const key of taken) setNewest(this.#taken, key, true, TAKEN_MAX);
  }

  get taken(): string[] {
    return [...this.#taken.keys()];
  }

  /** Answers another member's question. */
  takenAmong(keys: readonly string[]): string[] {
    return keys.filter((key) => this.#taken.has(key));
  }

  /** Records that this member runs the event. @returns the run's key. */
  take(event: UserEvent, tags: ReadonlyMap<string, string>): string {
    const key = keyOf(event, tags);
    setNewest(this.#taken, key, true, TAKEN_MAX);
    return key;
  }

  /** Resolves to the member that took the run, if any says so. Undefined at once if there is nobody to ask. */
  findTaker(event: UserEvent, tags: ReadonlyMap<string, string>): Promise<string | undefined> | undefined {
    const members = substitutesFor(event, tags, this.#cluster).slice(0, ASKED_MAX);
    if (members.length === 0) return undefined;
    const key = keyOf(event, tags);
    return Promise.all(members.map((member) => this.#askAbout(member, key)))
      .then((answers) => members.find((_, index) => answers[index]!.includes(key)));
  }

  /** Missed events arrive in bursts, so the runs of one burst share a request. */
  #askAbout(member: string, key: string): Promise<readonly string[]> {
    let question = this.#unsent.get(member);
    if (question === undefined || question.keys.length === KEYS_MAX) {
      const keys: string[] = [];
      const answer = Promise.resolve().then(() => {
        this.#unsent.delete(member);
        return this.ask(member, keys);
      });
      question = { keys, answer };
      this.#unsent.set(member, question);
    }
    question.keys.push(key);
    return question.answer;
  }
}

/**
 * Members compare these keys, so don't change how they are made. The event's ID is left out, because a copy lacks it.
 */
function keyOf({ lTime, name, payload }: UserEvent, tags: ReadonlyMap<string, string>): string {
  const head = encodeText(`${JSON.stringify([`${lTime}`, name, tagsText(tags)])}\n`);
  return createHash("sha256").update(head).update(payload ?? NO_BYTES).digest("hex").slice(0, 16);
}
