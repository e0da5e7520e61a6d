/**
 * Reminds the user to add `-cluster` to suggested commands, which would otherwise run against the default cluster. Many
 * suggestions lack the flag because they come from the agent, which doesn't know that the user passed `-cluster`.
 */
import { DEFAULT_CLUSTER, isClusterName } from "../access/clusters.ts";
import type { Ui } from "../platform/platform.ts";

/** Matches a command in quotes, after a colon, or on its own line. */
const SUGGESTION = /(?:[`']|: |^ *)serf (?!agent)[a-z](?!.*-cluster)/m;

export class AdviceWatch {
  /** Wraps the original `Ui`, and watches its output for suggested commands. */
  readonly ui: Ui;
  readonly #cluster: string;
  #hasSuggested = false;

  /** @param cluster the value of `-cluster`. @returns undefined if no reminder is needed. */
  static of(cluster: string | undefined, ui: Ui): AdviceWatch | undefined {
    const isNamed = cluster !== undefined && cluster !== DEFAULT_CLUSTER && isClusterName(cluster);
    return isNamed ? new AdviceWatch(cluster, ui) : undefined;
  }

  private constructor(cluster: string, ui: Ui) {
    this.#cluster = cluster;
    const watched = (name: "out" | "err") => (text: string) => {
      this.#hasSuggested ||= SUGGESTION.test(text);
      ui[name](text);
    };
    const own: Partial<Ui> = { out: watched("out"), err: watched("err") };
    // Use a proxy rather than a copy, because properties such as the terminal size can change.
    this.ui = new Proxy(ui, {
      get(_, name: keyof Ui) {
        const value = own[name] ?? ui[name];
        return typeof value === "function" ? value.bind(ui) : value;
      },
    });
  }

  remind(): void {
    if (this.#hasSuggested) this.ui.err(`Add -cluster=${this.#cluster} to the commands above.\n`);
  }
}
