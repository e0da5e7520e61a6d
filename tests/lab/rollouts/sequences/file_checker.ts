/**
 * Detects a host that replaces, adds or removes a file although nobody meant that change for it. The checker knows only
 * the commands that were typed, and the files that each handler received.
 */
import { type Act, type FleetState, isRefused, partsOf, type Run, type Version } from "./act.ts";
import { isOrder, type Order } from "./notation.ts";

const FILES = ["app", "env"] as const;
type FileName = typeof FILES[number];

/** A command that was not refused. */
interface Command {
  readonly order: Order;
  readonly act: Act;
  readonly index: number;
  /** What its runs, or the hosts that it skipped, had. `back` is from a rollback, also an automatic one. */
  readonly forward: readonly Version[];
  readonly back: readonly Version[];
  readonly hasRetained: boolean;
}

type PastRun = Run & { readonly index: number };

export class FileChecker {
  readonly #commands: Command[] = [];
  /** Each host's runs since it was last built. */
  readonly #runs = new Map<string, PastRun[]>();
  /** The runs of all hosts, one list for each time that a host was built. */
  readonly #lives: PastRun[][] = [];
  #hosts: FleetState = new Map();
  #index = 0;

  /** Call it for each step, in their order. @returns the violations. */
  judge(act: Act): string[] {
    const { step, runs } = act;
    const index = ++this.#index;
    this.#hosts = act.after;
    if (step.kind === "lose") this.#runs.delete(step.words[0]!);
    if (isOrder(step) && !isRefused(act)) this.#commands.push(commandOf(act, step, index));
    return runs.flatMap((run) => {
      const wrong = FILES.filter((file) => !this.#isMeant(run, file));
      if (!this.#runs.has(run.host)) this.#runs.set(run.host, this.#lives[this.#lives.push([]) - 1]!);
      // What a host catches up to is as old as the command that retained it.
      const retainer = isOrder(step) ? undefined : this.#commands.findLast(({ hasRetained }) => hasRetained);
      this.#runs.get(run.host)!.push({ ...run, index: retainer?.index ?? index });
      return wrong.map((file) => `${run.host} gets the wrong ${file} in ${run.version.text}`);
    });
  }

  #isMeant(run: Run, file: FileName): boolean {
    const { host, version } = run;
    const own = this.#runs.get(host) ?? [];
    const had = own.at(-1);
    if (had === undefined) return this.#isForNewHost(run, file) || this.#isCommon(run, file);
    if (had.version[file] === version[file]) return true;
    // After a failed run, the host may get back what has last worked.
    if (!had.hasSucceeded && workingOf(own)?.[file] === version[file]) return true;
    const gotAt = own[own.findLastIndex((each) => each.version[file] !== had.version[file]) + 1]!.index;
    return this.#commands.some((command) =>
      command.index >= gotAt &&
      (command.back.some((sent) => this.#hasRestored(command, sent, run, file)) ||
        selects(command, host) && this.#counts(command) &&
          (hasNamed(command, file, version) ||
            sentBy(command, version).some((sent) => this.#hasReused(command, sent, run, file))))
    );
  }

  /** True if the command is running, or didn't fail. */
  #counts({ act: { exitCode }, index, hasRetained }: Command): boolean {
    return index === this.#index || exitCode !== 1 || hasRetained;
  }

  /**
   * A new host takes any rollout. One that was rebuilt must not catch up to what was retained while it was left out. An
   * event sends no secret, so it gives a new host only one that was sent to that host, or retained by a rollout.
   */
  #isForNewHost({ host, version }: Run, file: FileName): boolean {
    const last = this.#commands.at(-1);
    const retainer = this.#commands.findLast(({ hasRetained }) => hasRetained);
    const isRunning = last?.index === this.#index;
    if (isRunning && last.order.kind !== "event") return true;
    if (retainer?.order.kind === "rollback" && retainer.back.some((each) => each[file] === version[file])) {
      return true;
    }
    const isRetained = retainer?.order.kind === "rollout" && retainer.order.payload === version.payload;
    if (isRetained && (selects(retainer, host) || !retainer.act.before.has(host))) return true;
    return !isRetained && file === "app" || version[file] === undefined && !isRetained ||
      this.#commands.some((command) =>
        command.order.kind !== "event" && selects(command, host) &&
        command.forward.some((each) => each[file] === version[file])
      );
  }

  /** After a retained event, a new host may also take a file that every host with files has, or was sent. */
  #isCommon({ version }: Run, file: FileName): boolean {
    const retainer = this.#commands.findLast(({ hasRetained }) => hasRetained);
    if (retainer?.order.kind !== "event" || retainer.order.payload !== version.payload) return false;
    const rollouts = this.#commands.filter(({ order }) => order.kind === "rollout");
    return [...this.#hosts.keys()].every((host) => {
      const own = this.#runs.get(host) ?? [];
      const sent = rollouts.filter(({ act }) => act.selected.includes(host));
      return own.length + sent.length === 0 ||
        own.some((each) => each.version.text === version.text) ||
        sent.some((each) => hasNamed(each, file, version));
    });
  }

  /** A command that doesn't name the file may still ask for it by its payload. */
  #hasReused({ order, index }: Command, sent: Version, { host, version }: Run, file: FileName): boolean {
    const own = this.#runs.get(host)!;
    if (sent[file] !== version[file] || own.at(-1)!.version.payload === sent.payload) return false;
    const namesNoFiles = ({ app, env, flags }: Order) =>
      (app ?? env) === undefined && !flags.includes("-keep-files");
    if (!namesNoFiles(order)) {
      if (!order.flags.includes("-keep-files")) return false;
      // It finishes an earlier rollout or promotion of this payload.
      const earlier = this.#commands.filter((each) =>
        each.order.payload === sent.payload && selects(each, host)
      );
      // A host that joined after the payload had gone zone by zone needs its code too.
      const isLate = file === "app" &&
        this.#commands.every((each) => !hasNamed(each, file, version) || !each.act.before.has(host));
      return earlier.some((each) => hasNamed(each, file, version)) ||
        (isLate || earlier.some((each) => namesNoFiles(each.order))) && this.#isPromoted(host, sent, file);
    }
    if (version[file] === undefined && !this.#wasDropped(sent, file)) return false;
    if (own.some((each) => each.version.text === sent.text)) {
      return !this.#undoesUpdate(host, sent, file, index);
    }
    if (this.#isCommonReturn(host, sent, file, index)) return !this.#undoesUpdate(host, sent, file, index);
    return this.#isPromoted(host, sent, file);
  }

  /** True if the file is code, and the host has a file that this code has replaced on a canary. */
  #isPromoted(host: string, sent: Version, file: FileName): boolean {
    if (file === "env" && this.#isLaterSecret(sent)) return false;
    const own = this.#runs.get(host)!;
    const had = own.at(-1)!.version;
    // An earlier canary loses nothing of its own if it gives up the code of another payload.
    const replaced = [had[file], workingOf(own)?.[file], ...file === "app" ? codeBefore(own, had, file) : []];
    return this.#lives.some((runs) => codeBefore(runs, sent, file).some((each) => replaced.includes(each)));
  }

  /** True if the file was sent to the host before it joined, and would not replace a secret of its own. */
  #isCommonReturn(host: string, sent: Version, file: FileName, index: number): boolean {
    const wasSent = (version: Version) =>
      this.#commands.some((each) =>
        each.index < index && each.order.kind === "rollout" && isForAll(each) && this.#counts(each) &&
        each.forward.some((other) => other[file] === version[file])
      );
    return wasSent(sent) && (file === "app" || wasSent(this.#runs.get(host)!.at(-1)!.version));
  }

  /** True if the payload was first sent with its code, but not with this secret. */
  #isLaterSecret({ payload, env }: Version): boolean {
    const first = this.#commands.find(({ order, forward }) =>
      order.payload === payload && forward.length > 0
    );
    return first?.order.app !== undefined && !first.forward.some((each) => each.env === env);
  }

  #wasDropped({ payload }: Version, file: FileName): boolean {
    return this.#commands.some(({ order }) => order.payload === payload && order.drop === file);
  }

  /** A rollback may install what the host has run, or what was sent to it, except over a file of its own. */
  #hasRestored(command: Command, restored: Version, { host, version }: Run, file: FileName): boolean {
    const { order, index, hasRetained } = command;
    if (restored[file] !== version[file] || !(index === this.#index ? selects(command, host) : hasRetained)) {
      return false;
    }
    const own = this.#runs.get(host)!;
    const isEarlier = (each: Version) => each.payload === restored.payload && each[file] === restored[file];
    const mayUndoUpdates = order.kind !== "rollback" || order.payload?.includes("@") && !order.flags.length ||
      restored.payload === workingOf(own)?.payload && !order.flags.length;
    const isAsked = mayUndoUpdates && selects(command, host) ||
      order.payload === undefined && this.#isLastChange(own.at(-1)!.version, index);
    if (!isAsked && this.#undoesUpdate(host, restored, file, index)) return false;
    if (own.some((each) => isEarlier(each.version))) return true;
    const wasSent = this.#commands.some((each) =>
      (each.hasRetained || selects(each, host) && each.act.exitCode !== 1) && each.index < index &&
      hasGiven(each, file, restored[file])
    );
    const present = own.at(-1)!.version[file];
    const isShared =
      this.#commands.some((each) => (each.hasRetained || isForAll(each)) && hasGiven(each, file, present)) ||
      this.#lives.some((runs) =>
        runs.some((each) => isEarlier(each.version)) && runs.some((each) => each.version[file] === present)
      );
    return wasSent && isShared;
  }

  /** True if no other version was rolled out between this one and the step. */
  #isLastChange({ text }: Version, index: number): boolean {
    const earlier = this.#commands.filter((each) => each.index < index && each.forward.length > 0);
    return earlier.slice(
      earlier.findLastIndex(({ order }) => (order.app ?? order.env ?? order.drop) !== undefined),
    )
      .some(({ forward }) => forward.some((each) => each.text === text));
  }

  /**
   * True if the host's file was replaced without a change of the payload since the earlier version, and never by the
   * first rollout of a later payload.
   */
  #undoesUpdate(host: string, earlier: Version, file: FileName, index: number): boolean {
    const working = workingOf(this.#runs.get(host)!);
    if (working === undefined || working[file] === earlier[file]) return false;
    const rollouts = this.#commands.filter(({ order, index: at }) => order.kind === "rollout" && at < index);
    const since = rollouts.findLastIndex(({ forward }) => forward.some(({ text }) => text === earlier.text));
    const changes = rollouts.slice(since + 1).filter(({ order }) =>
      order.drop === file || order[file] !== undefined && order[file] !== earlier[file]
    );
    const isFirst = ({ order, act }: Command) =>
      act.selected.every((name) =>
        !act.before.get(name)!.isUp || act.before.get(name)!.version?.payload !== order.payload
      );
    return changes.some((each) => hasNamed(each, file, working)) && !changes.some(isFirst);
  }
}

function commandOf(act: Act, order: Order, index: number): Command {
  const { forward, back } = partsOf(act);
  const hasRetained = act.output.some((line) => line.endsWith(". Retained")) ||
    order.kind === "event" && order.flags.includes("-retain");
  const isBack = order.kind === "rollback" || act.output.some((line) => line.startsWith("Taking back"));
  const present = act.selected.map((host) => act.after.get(host)!).filter(({ isUp }) => isUp)
    .flatMap(({ version }) => version ?? []);
  // Hosts may get different sets of one payload.
  const sent = isBack
    ? forward.map(({ version }) => version)
    : present.filter(({ payload }) => payload === order.payload);
  const restored = [...back.map(({ version }) => version), ...hasRetained ? present : []];
  return { order, act, index, forward: sent, back: isBack ? restored : [], hasRetained };
}

/** An event reaches a host that was away when it returns, and the host then finds its own set. */
function sentBy({ order, forward }: Command, version: Version): readonly Version[] {
  return order.kind === "event" && order.payload === version.payload ? [version] : forward;
}

function isForAll({ order }: Command): boolean {
  return order.nodes.length === 0 && order.tag === undefined;
}

function selects(command: Command, host: string): boolean {
  return isForAll(command) || command.act.selected.includes(host);
}

function hasNamed({ order }: Command, file: FileName, version: Version): boolean {
  return version[file] === undefined ? order.drop === file : order[file] === version[file];
}

/** A command that leaves each host its own copy of a file has given none of them to the others. */
function hasGiven({ order, forward }: Command, file: FileName, content: string | undefined): boolean {
  const hasIt = (version: Version) => version[file] === content;
  return forward.some(hasIt) && (order[file] === content || forward.every(hasIt));
}

function workingOf(runs: readonly Run[]): Version | undefined {
  return runs.findLast(({ hasSucceeded }) => hasSucceeded)?.version;
}

/** The contents that a host had before this version's file, as long as the file changed along with the payload. */
function codeBefore(runs: readonly Run[], sent: Version, file: FileName): (string | undefined)[] {
  const versions = runs.map(({ version }) => version);
  const firsts = versions.flatMap(({ payload }, at) =>
    payload !== versions[at - 1]?.payload && at > 0 ? at : []
  );
  const changes = firsts.filter((at) =>
    versions[at]![file] !== versions[at - 1]![file] || !runs[at - 1]!.hasSucceeded
  );
  const last = changes.findLast((at) => versions[at]!.payload === sent.payload);
  if (last === undefined || !versions.some(({ text }) => text === sent.text)) return [];
  const contents = [];
  for (let at = last; at > 0; at--) {
    const isUpdate = versions[at]![file] !== versions[at - 1]![file] && !firsts.includes(at);
    if (isUpdate && !changes.some((each) => versions[each]!.payload === versions[at]!.payload)) break;
    contents.push(versions[at - 1]![file]);
  }
  return contents;
}
