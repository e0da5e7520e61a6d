/**
 * Keeps a returning member from repeating a `once` run that another member took on while it was gone.
 *
 * The returning member cannot work that out from its own member list, because it doesn't know who was listed as alive
 * when the event was sent. So it asks the members that would have been chosen in its place, and skips the run only if
 * one of them says that it took it.
 *
 * If a member claims a run and then declines it, nobody runs the job. So it remembers a run only once the script has
 * started. Before that, a run counts only while it is queued, and only if no `only_if` or `prepare` can stop it.
 */
import { createHash } from "node:crypto";
import { encodeText } from "../base/byte_text.ts";
import { NO_BYTES } from "../base/bytes.ts";
import { setNewest } from "../base/newest_entries.ts";
import type { UserEvent } from "../serf/events.ts";
import { type ClusterView, substitutesFor } from "./chosen_member.ts";
import { tagsText } from "./edited_handlers.ts";
import { type EventHandler, handlersFor } from "./event_handler.ts";
import type { ScriptRun } from "./script_queue.ts";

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
  readonly #pending: () => readonly ScriptRun[];
  readonly #taken = new Map<string, true>();
  /** For each member, the question that has not been sent yet. */
  readonly #unsent = new Map<string, Question>();

  /**
   * @param taken the runs from before a restart, oldest first.
   * @param pending returns the runs that are queued or in progress.
   */
  constructor(cluster: ClusterView, taken: readonly string[], pending: () => readonly ScriptRun[]) {
    this.#cluster = cluster;
    this.#pending = pending;
    for (const key of taken) setNewest(this.#taken, key, true, TAKEN_MAX);
  }

  get taken(): string[] {
    return [...this.#taken.keys()];
  }

  /** Answers another member's question. */
  takenAmong(keys: readonly string[]): string[] {
    const promised = new Set(this.#pending().filter(isSureToRun).map(({ onceKey }) => onceKey));
    return keys.filter((key) => this.#taken.has(key) || promised.has(key));
  }

  /** Records that a run's script has started. */
  take(key: string): void {
    setNewest(this.#taken, key, true, TAKEN_MAX);
  }

  /** Resolves to the member that took the run, if any says so. Undefined at once if there is nobody to ask. */
  findTaker(
    event: UserEvent,
    tags: ReadonlyMap<string, string>,
    key: string,
  ): Promise<string | undefined> | undefined {
    const members = substitutesFor(event, tags, this.#cluster).slice(0, ASKED_MAX);
    if (members.length === 0) return undefined;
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

function isSureToRun({ handler: { onlyIf, prepare }, gate }: ScriptRun): boolean {
  return onlyIf === undefined && prepare === undefined && (gate?.isOpen ?? true);
}

/**
 * Members compare these keys, so don't change how they are made. The event's ID is left out, because a copy lacks it.
 * The command may differ from host to host, so it is included only if another handler would get the same key.
 */
export function onceKeyOf(
  event: UserEvent,
  handler: EventHandler,
  configured: readonly EventHandler[],
): string {
  const { lTime, name, payload } = event;
  const tags = tagsText(handler.tags);
  const isShared = handlersFor(event, configured).some((other) =>
    other.once && other.script !== handler.script && tagsText(other.tags) === tags
  );
  const head = encodeText(
    `${JSON.stringify([`${lTime}`, name, tags, ...isShared ? [handler.script] : []])}\n`,
  );
  return createHash("sha256").update(head).update(payload ?? NO_BYTES).digest("hex").slice(0, 16);
}
