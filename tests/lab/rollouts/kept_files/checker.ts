/**
 * Detects a `-keep-files` command that changes a file which it does not name. The checker knows only the commands that
 * were typed, and the files that each handler received. On a working host, such a file may change only to content that
 * was sent to the host after its present content.
 */
import { type Act, isRefused, partsOf, type Run } from "../sequences/act.ts";
import { isOrder, type Order } from "../sequences/notation.ts";

const FILES = ["app", "env"] as const;
type FileName = typeof FILES[number];

interface Sent {
  readonly file: FileName;
  readonly content: string | undefined;
  /** Undefined for a rollback. */
  readonly payload?: string | undefined;
  /** Undefined for all hosts, including the ones that join later. */
  readonly hosts: readonly string[] | undefined;
}

export class KeptFilesChecker {
  readonly #sent: Sent[] = [];
  /** Each host's last run, and the length of `#sent` at that time. */
  readonly #last = new Map<string, Run & { readonly sentCount: number }>();
  /** The command that catch-ups repeat. */
  #retainer: Order | undefined;

  /** @returns the violations. */
  judge(act: Act): string[] {
    const { step, runs, before } = act;
    if (step.kind === "lose") this.#last.delete(step.words[0]!);
    if (isOrder(step) && !isRefused(act)) this.#record(act, step);
    const command = isOrder(step) ? step : this.#retainer;
    const judged = isOrder(step)
      ? partsOf(act).forward.filter(({ host }) => before.get(host)!.isWorking)
      : runs;
    const kept = FILES.filter((file) =>
      command?.flags.includes("-keep-files") && command[file] === undefined
    );
    const violations = judged.flatMap((run) =>
      kept.filter((file) => this.#isWrong(run, file)).map((file) =>
        `${run.host} gets the wrong ${file} in ${run.version.text}`
      )
    );
    for (const run of runs) this.#last.set(run.host, { ...run, sentCount: this.#sent.length });
    return violations;
  }

  #record(act: Act, order: Order): void {
    const { back } = partsOf(act);
    const retains = act.output.some((line) => line.endsWith(". Retained"));
    const hosts = order.nodes.length === 0 || retains ? undefined : act.selected;
    for (const file of FILES) {
      if (order[file]) this.#sent.push({ file, content: order[file], payload: order.payload, hosts });
      for (const { version } of back) this.#sent.push({ file, content: version[file], hosts });
    }
    if (retains) this.#retainer = back.length === 0 ? order : undefined;
  }

  #isWrong({ host, version }: Run, file: FileName): boolean {
    const had = this.#last.get(host);
    if (!had?.hasSucceeded || had.version[file] === version[file]) return false;
    const gave = (content: string | undefined) => (sent: Sent) =>
      sent.file === file && sent.content === content && (sent.hosts?.includes(host) ?? true);
    // Naming another payload asks for that payload's code.
    const isOwnCode = file === "app" && had.version.payload !== version.payload &&
      this.#sent.some(({ payload, content }) => payload === version.payload && content === version.app);
    return !isOwnCode && this.#sent.findLastIndex(gave(version[file])) <=
        this.#sent.slice(0, had.sentCount).findLastIndex(gave(had.version[file]));
  }
}
