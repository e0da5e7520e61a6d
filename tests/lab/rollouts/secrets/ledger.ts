/**
 * Notes which secrets were sent to whom. It doesn't predict what a rollback undoes. It only notes what the operator may
 * have asked it to undo, and then accepts both outcomes.
 */
import {
  type CommandDeed,
  hasFilter,
  hasRolledBackItself,
  hasSucceeded,
  isGoingBack,
  type Member,
  type Order,
  SECRETS,
  selects,
  versionOf,
  workingRun,
} from "./deed.ts";

export interface Sent {
  readonly file: string;
  /** Undefined for `-drop`. */
  readonly content: string | undefined;
  readonly deed: CommandDeed;
  /** The command whose filter applies. An edit goes to the same hosts as the copy that it replaces. */
  readonly to: Order;
  /** The rollbacks that may have undone it, on the hosts that they select. */
  readonly doubts: Order[];
}

export class Ledger {
  /** Oldest first, except that an edit directly follows the copy that it replaces. */
  readonly #sent: Sent[] = [];
  readonly #commands: CommandDeed[] = [];

  /** Call it for each accepted command, before judging its runs. */
  add(deed: CommandDeed): void {
    const { order } = deed;
    if (order.kind === "edit") this.#addEdit(deed);
    for (const [file, content] of order.kind === "rollout" ? order.files : []) {
      if (SECRETS.includes(file)) this.#sent.push({ file, content, deed, to: order, doubts: [] });
    }
    for (const sent of this.#sent.filter((sent) => this.#mayUndo(deed, sent))) {
      sent.doubts.push(order);
      // If it may be undone on all its hosts, it may not be for later ones either.
      const hosts = deed.after.filter((host) => selects(sent.to, host));
      if (hosts.length > 0 && hosts.every((host) => isInDoubt(sent, host))) sent.doubts.push(sent.to);
    }
    this.#commands.push(deed);
  }

  all(file: string): Sent[] {
    return this.#sent.filter((sent) => sent.file === file);
  }

  /** True if some hosts were certainly sent the file, so that a new host must wait for its copy. */
  isNeeded(file: string): boolean {
    const all = this.all(file);
    return all.every((sent) => sent.content !== undefined) &&
      all.some((sent) => hasSucceeded(sent.deed.order) && sent.doubts.length === 0);
  }

  /** The sends that select the host with its present tags. */
  sentTo(host: Member, file: string): Sent[] {
    return this.all(file).filter(({ to }) => selects(to, host));
  }

  /** The last send that is certainly in force on the host, and the later ones that may be. */
  candidatesFor(host: Member, file: string): { firm: Sent | undefined; later: Sent[] } {
    const sent = this.sentTo(host, file);
    const index = sent.findLastIndex((each) => hasArrived(each, host) && !isInDoubt(each, host));
    return { firm: sent[index], later: sent.slice(index + 1) };
  }

  /** The host's send, unless a failure or a rollback has left room for doubt. */
  certainFor(host: Member, file: string): Sent | undefined {
    const { firm, later } = this.candidatesFor(host, file);
    return firm && hasSucceeded(firm.deed.order) && later.length === 0 ? firm : undefined;
  }

  #addEdit(deed: CommandDeed): void {
    const { order, before } = deed;
    const envOf = ({ runs }: Member) => runs.at(-1)?.files.get("env");
    const edited = envOf(before.find(({ name }) => name === order.via)!);
    const content = order.files.get("env");
    // The hosts that were never sent one share the lack of it. If no host has one, so do later hosts.
    const lacks = (host: Member) =>
      this.sentTo(host, "env").length > 0
        ? envOf(host) === undefined
        : !host.isUp || !this.isNeeded("env") || host.runs.some(({ files }) => !files.has("env"));
    const lacking = before.filter(lacks).map(({ name }) => name);
    const nodes = lacking.length === before.length ? [] : lacking;
    if (edited === undefined) {
      this.#sent.unshift({ file: "env", content, deed, to: { ...order, nodes }, doubts: [] });
    }
    for (const sent of this.all("env").filter((each) => each.content === edited)) {
      const edit = { ...sent, content, deed, doubts: [...sent.doubts] };
      this.#sent.splice(this.#sent.indexOf(sent) + 1, 0, edit);
    }
  }

  #mayUndo(deed: CommandDeed, sent: Sent): boolean {
    const { order } = deed;
    if (order.kind !== "rollback") {
      if (!hasRolledBackItself(order)) return false;
      // It also undoes its canaries.
      const isCanary = hasFilter(sent.deed.order) && sent.deed.order.payload === order.payload;
      return sent.deed === deed || isCanary && !this.#isBuriedFor(deed, sent);
    }
    if (order.flags.includes("-keep-files")) return false;
    if (order.payload !== undefined) return order.namesBuild;
    return !this.#isBuriedFor(deed, sent) || leavesPayloadOf(deed, sent);
  }

  /** True if another change reached all the recipients that this command selects, so the send is not their last. */
  #isBuriedFor({ order, after }: CommandDeed, sent: Sent): boolean {
    const changes = this.#commands.slice(this.#commands.indexOf(sent.deed) + 1).filter((later) =>
      isOtherChange(later, sent)
    );
    return changes.length > 0 &&
      after.filter((host) => selects(order, host) && selects(sent.to, host))
        .every((host) => changes.some((later) => selects(later.order, host)));
  }
}

/** A failed rollout's copy counts only where it worked. */
export function hasArrived({ deed }: Sent, host: Member): boolean {
  return hasSucceeded(deed.order) ||
    deed.runs.some((run) => run.isOk && host.runs.includes(run) && !isGoingBack(deed, run));
}

export function isInDoubt({ doubts }: Sent, host: Member): boolean {
  return doubts.some((rollback) => selects(rollback, host));
}

/** True if the send came with a new payload, and the rollback takes a host off that payload. */
function leavesPayloadOf(rollback: CommandDeed, { deed }: Sent): boolean {
  const { payload } = deed.order;
  const hadIt = ({ before }: CommandDeed, host: string) =>
    before.find(({ name }) => name === host)!.runs.at(-1)?.payload === payload;
  return deed.runs.some(({ host }) => !hadIt(deed, host)) &&
    rollback.runs.some((run) => run.payload !== payload && hadIt(rollback, run.host));
}

/** True if the command gave a host another payload than the send's, or replaced the sent copy after it had worked. */
function isOtherChange({ order, runs, before }: CommandDeed, sent: Sent): boolean {
  if (order.kind !== "rollout") return false;
  return runs.some((run) => {
    const had = workingRun(before.find(({ name }) => name === run.host)!);
    if (had === undefined) return false;
    const content = order.files.get(sent.file);
    return run.payload !== sent.deed.runs[0]?.payload && versionOf(run) !== versionOf(had) ||
      hasSucceeded(sent.deed.order) && content !== undefined && content !== sent.content &&
        had.files.get(sent.file) === sent.content;
  });
}
