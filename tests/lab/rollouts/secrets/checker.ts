/**
 * Checks which versions and secrets hosts get. It knows only the commands that were typed and the files that handlers
 * received, and imports nothing from the product.
 */
import { isClear } from "./clear_commands.ts";
import {
  codeIn,
  type CommandDeed,
  type Deed,
  hasSucceeded,
  hostBefore,
  isAccepted,
  isGoingBack,
  liveTargets,
  type Member,
  type Run,
  SECRETS,
  selects,
  versionOf,
  workingRun,
} from "./deed.ts";
import { hasArrived, Ledger, type Sent } from "./ledger.ts";

export interface Violation {
  /** The name of the invariant. */
  readonly kind: string;
  readonly text: string;
}

type Findings = Generator<Violation, void>;

export class Checker {
  readonly #ledger = new Ledger();
  readonly #accepted: CommandDeed[] = [];
  #lastTyped: CommandDeed | undefined;
  /** The versions that rollouts have made, as in {@linkcode versionOf}. */
  readonly #versions = new Set<string>();

  /** Call it for each step, in order. */
  judge(deed: Deed): Violation[] {
    const found = deed.order === undefined ? [] : [...this.#judgeCommand(deed as CommandDeed)];
    if (isAccepted(deed)) this.#ledger.add(deed);
    for (const run of deed.runs) {
      found.push(...this.#judgeCode(deed, run));
      for (const file of SECRETS) found.push(...this.#judgeSecret(deed, run, file));
    }
    if (isAccepted(deed)) {
      if (deed.order.kind === "rollout") found.push(...this.#judgeArrival(deed));
      if (deed.order.kind === "rollback") found.push(...this.#judgeRollback(deed));
      this.#accepted.push(deed);
    }
    if (deed.order?.isPasted === false) this.#lastTyped = deed as CommandDeed;
    return found;
  }

  *#judgeCommand(deed: CommandDeed): Findings {
    const { order } = deed;
    if (order.isPasted) yield* this.#judgeAdvice(deed);
    if (order.isRefused) {
      if (isClear(deed, this.#accepted, this.#ledger)) {
        yield { kind: "refused", text: "the command is clear" };
      }
    } else if (order.kind === "rollout" && !order.flags.includes("-all-groups")) {
      for (const file of SECRETS) if (order.files.get(file)) yield* this.#judgeGroups(deed, file);
    }
  }

  /** A suggested command works, and doesn't send whatever archive is at hand under another label. */
  *#judgeAdvice({ order, before }: CommandDeed): Findings {
    // If only hosts that are down have the version, no command can work without the user's own archive.
    const holders = before.filter(({ runs }) => runs.some(({ payload }) => payload === order.payload));
    const isOutOfReach = order.kind === "rollout" && holders.length > 0 && holders.every(({ isUp }) => !isUp);
    if (order.isRefused && !isOutOfReach) yield { kind: "advice", text: "the suggested command is refused" };
    const typed = this.#lastTyped!.order;
    for (const [name, content] of codeIn(order.files)) {
      if (content !== undefined && (order.payload !== typed.payload || !typed.files.has(name))) {
        yield { kind: "advice", text: `the suggested command sends the ${name} at hand as ${order.payload}` };
      }
    }
  }

  /** One command doesn't overwrite the secrets of several groups. A canary of the same content is not a group. */
  *#judgeGroups({ order, before }: CommandDeed, file: string): Findings {
    const copies = before.filter((host) => selects(order, host))
      .flatMap((host) => this.#ledger.certainFor(host, file) ?? [])
      .filter(({ content, to }) => content !== order.files.get(file) || to.nodes.length === 0);
    const contents = [...new Set(copies.map(({ content }) => content ?? "none"))];
    if (contents.length > 1) yield { kind: "merged groups", text: `it replaces ${contents.join(" and ")}` };
  }

  /**
   * Only a rollout makes a version. It has the files that the command names. Any other file was sent under this payload
   * before or, if no such file was, is one that `-keep-files` found on a host.
   */
  *#judgeCode(deed: Deed, run: Run): Findings {
    const { order, before } = deed;
    const code = codeIn(run.files);
    const isMade = order?.kind === "rollout" && order.payload === run.payload && !isGoingBack(deed, run);
    const sentAs = (name: string) =>
      this.#accepted.filter((each) => each.order.kind === "rollout" && each.order.payload === run.payload)
        .flatMap((each) => each.order.files.get(name) ?? []);
    const isKept = (name: string, content: string) =>
      order!.flags.includes("-keep-files") && sentAs(name).length === 0 &&
      before.some(({ runs }) => runs.some(({ files }) => files.get(name) === content));
    const hasNamed = isMade && codeIn(order.files).entries().every(([name, to]) => code.get(name) === to);
    const hasRun = (name: string, content: string) =>
      this.#accepted.flatMap(({ runs }) => runs).some((each) =>
        each.payload === run.payload && each.files.get(name) === content
      );
    const isExplained = ([name, content]: [string, string]) =>
      order?.files.get(name) === content || sentAs(name).includes(content) || hasRun(name, content) ||
      isMade && isKept(name, content);
    const isEmptied = code.size === 0 && !this.#versions.has(versionOf(run)) &&
      before.some(({ runs }) => runs.some(({ files }) => codeIn(files).size > 0)) &&
      !(isMade && codeIn(order.files).size > 0);
    if (isMade && !hasNamed || isEmptied || !code.entries().every(isExplained)) {
      yield { kind: "wrong code", text: `${run.host} runs ${versionOf(run)}, which nobody sent` };
    }
    this.#versions.add(versionOf(run));
  }

  *#judgeSecret(deed: Deed, run: Run, file: string): Findings {
    const host = hostBefore(deed, run);
    const content = run.files.get(file);
    const isBack = isGoingBack(deed, run);
    // A host that can't get its copy must still be able to roll back.
    const working = workingRun(host);
    if (isBack && working !== undefined && working.files.get(file) === content) return;
    const isNamed = deed.order?.files.has(file) && !isBack && deed.order.kind === "rollout" &&
      selects(deed.order, host);
    if (isNamed && content !== deed.order!.files.get(file)) {
      return yield { kind: "replaced secret", text: `${host.name} ignores the command's ${file}` };
    }
    const kind = this.#faultOf(deed, host, file, content) ??
      (!isBack && isAbandoned(deed, host, file, content) ? "replaced secret" : undefined);
    if (kind !== undefined) yield { kind, text: `${host.name} runs with ${content ?? `no ${file}`}` };
  }

  /** @returns what is wrong if the host has this content. */
  #faultOf(deed: Deed, host: Member, file: string, content: string | undefined): string | undefined {
    const ledger = this.#ledger;
    const { firm, later } = ledger.candidatesFor(host, file);
    const counts = (sent: Sent) =>
      sent.deed === deed || sent.deed.order.exitCode === undefined || hasArrived(sent, host);
    if ([firm, ...later.filter(counts)].some((sent) => sent && sent.content === content)) return undefined;
    if (content === undefined) {
      const isNeeded = ledger.isNeeded(file) &&
        !host.runs.some(({ isOk, files }) => isOk && !files.has(file));
      return firm !== undefined || isNeeded ? "missing secret" : undefined;
    }
    if (later.some((sent) => sent.content === content)) return "failed secret";
    return ledger.sentTo(host, file).some((sent) => sent.content === content)
      ? "replaced secret"
      : "foreign secret";
  }

  /** After exit code 0, each live target has the payload, the named files and a current secret, even if it was skipped. */
  *#judgeArrival(deed: CommandDeed): Findings {
    const { order } = deed;
    for (const host of order.exitCode === 0 ? liveTargets(order, deed.after) : []) {
      const last = host.runs.at(-1);
      if (last !== undefined && deed.runs.includes(last) && last.payload === order.payload) continue;
      const hasIt = last !== undefined && last.payload === order.payload &&
        order.files.entries().every(([name, content]) => last.files.get(name) === content) &&
        SECRETS.every((file) => !this.#faultOf(deed, host, file, last.files.get(file)));
      if (!hasIt) yield { kind: "left behind", text: `${host.name} lacks the rollout after exit code 0` };
    }
  }

  /** Unless a run fails, a rollback leaves no live target on the version or the secret that it was meant to undo. */
  *#judgeRollback(deed: CommandDeed): Findings {
    const { order, runs, after } = deed;
    if (!runs.every(({ isOk }) => isOk) || !hasSucceeded(order) && runs.length === 0) return;
    const rankOf = (payload: string | undefined) =>
      this.#accepted.findIndex((each) => each.order.payload === payload);
    const last = this.#accepted.at(-1);
    const isFresh = last?.order.kind === "rollout" && hasSucceeded(last.order);
    const bad = isFresh && rankOf(last.order.payload) === this.#accepted.length - 1 && last.order.payload;
    const isAboutIt = (host: Member) => last!.runs.some((run) => host.runs.includes(run));
    const targets = liveTargets(order, after).filter((host) => host.runs.length > 0);
    const ends = new Set(
      targets.map(({ runs }) => runs.at(-1)!).filter(({ payload }) => payload !== bad).map(versionOf),
    );
    for (const host of targets) {
      const present = host.runs.at(-1)!;
      const isLeft = order.payload === undefined
        ? present.payload === bad && runs.some(({ payload }) => payload !== bad)
        : rankOf(present.payload) > rankOf(order.payload);
      // A host may have no secret that ever worked, or no version to return to unless the others agree on one.
      const isStranded = order.exitCode === 1 &&
        host.runs.every(({ payload, isOk }) =>
          !isOk || order.payload === undefined && payload === bad && ends.size !== 1
        );
      if (isLeft && !isStranded) {
        yield { kind: "not rolled back", text: `${host.name} keeps ${versionOf(present)}` };
      }
      if (!isFresh || order.payload !== undefined || order.flags.includes("-keep-files")) continue;
      for (const file of isAboutIt(host) ? SECRETS : []) {
        const [sent, earlier] = [
          this.#ledger.sentTo(host, file).at(-1),
          this.#ledger.sentTo(host, file).at(-2),
        ];
        const had = last.before.find(({ name }) => name === host.name)!.runs.at(-1);
        const couldReturn = had?.isOk && earlier?.doubts.length === 0 && hasSucceeded(earlier.deed.order) &&
          had.files.get(file) === earlier.content && earlier.content !== sent!.content;
        if (couldReturn && sent!.deed === last && present.files.get(file) === sent!.content) {
          yield { kind: "not rolled back", text: `${host.name} keeps ${sent!.content}` };
        }
      }
    }
  }
}

/** True if the host gets a copy that is new to it, although no other host uses it any more. It was probably revoked. */
function isAbandoned(deed: Deed, host: Member, file: string, content: string | undefined): boolean {
  if (content === undefined || deed.order?.files.get(file) === content) return false;
  const hasIt = (run: Run | undefined) => run?.files.get(file) === content;
  return !host.runs.some(hasIt) &&
    ![...deed.before, ...deed.after].some((other) =>
      other.name !== host.name && [other.runs.at(-1), workingRun(other)].some(hasIt)
    );
}
