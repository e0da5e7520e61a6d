/** Tracks which members have answered a query, so that `serf query` can show its progress. */
import type { QueryRecord } from "../rpc/messages.ts";

/** The maximum total length of the names in the progress line, in characters. The remaining members are counted. */
const NAMES_CHARS_MAX = 40;

/** Tracks which members a query was sent to, and which of them have answered. */
export class AskedMembers {
  /**
   * The members to which the query was sent. Undefined until the agent reports them. HashiCorp's agents never report
   * them.
   */
  #asked: ReadonlySet<string> | undefined = undefined;
  readonly #named: readonly string[];
  // At most one entry for each member.
  readonly #responded = new Set<string>();
  readonly #declined = new Set<string>();
  /** The queried members that have neither responded nor declined. */
  #waiting: Set<string> = new Set();

  /** @param named the members given with `-node`. A reply is expected from each, even if no such member exists. */
  constructor(named: readonly string[]) {
    this.#named = named;
  }

  get responses(): number {
    return this.#responded.size;
  }

  onRecord({ type, from, names = [] }: QueryRecord): void {
    if (type === "asked") {
      this.#asked = new Set([...names, ...this.#named]);
      this.#waiting = this.#asked.difference(this.#responded).difference(this.#declined);
    } else if (type === "response" || type === "decline") {
      (type === "response" ? this.#responded : this.#declined).add(from);
      this.#waiting.delete(from);
    }
  }

  /**
   * The progress line, such as `38 of 40, waiting for web3, db1`, or "" if no replies are outstanding. Visits only the
   * first few names, because the line is rebuilt for every record.
   */
  get progress(): string {
    const asked = this.#asked?.size ?? 0;
    const waiting = this.#waiting.size;
    if (waiting === 0) return "";
    const shown: string[] = [];
    let chars = 0;
    for (const name of this.#waiting) {
      chars += name.length;
      if (chars > NAMES_CHARS_MAX) break;
      shown.push(name);
    }
    if (waiting > shown.length) shown.push(`${waiting - shown.length} more`);
    return `${asked - waiting} of ${asked}, waiting for ${shown.join(", ")}`;
  }

  /** The reason for missing responses, in one line; "" if every member has responded. */
  get fault(): string {
    if (this.#asked === undefined) return "The agent did not report which members it asked";
    if (this.#asked.size === 0) return "No member matches the query";
    const missing = this.#asked.difference(this.#responded);
    return missing.size === 0 ? "" : `No response from ${[...missing].join(", ")}`;
  }
}
