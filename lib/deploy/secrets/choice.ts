/**
 * The code in this folder keeps track of each event's secrets. This file decides which copy of a secret a host gets,
 * by the rules in files.md. The leader and the host both use it. It is pure, and sends no requests.
 */
import { once } from "../../base/once.ts";
import {
  byRank,
  type CommandSecrets,
  DROPPED,
  hashesIn,
  isByName,
  isForAll,
  mergeSends,
  type SecretCopy,
  type SecretRun,
  type SecretUse,
  type Selector,
  selectorKey,
  type Send,
  shortHash,
} from "../model/sends.ts";

/** A known host. One that is down has no runs and no copies. */
export interface Recipient {
  readonly name: string;
  readonly isDown?: boolean;
  /** The `-tag` filters that match it now, as JSON. */
  readonly groups: ReadonlySet<string>;
  /** Oldest first. */
  readonly runs: readonly SecretRun[];
  readonly copies: readonly SecretCopy[];
}

/** A secret for a run, and a member that stores it. `holder` is "" if that is the leader or the host itself. */
export type ChosenSecret = SecretUse & { readonly holder: string };

/** A host can run only if `awaited` is empty. */
export interface Choice {
  readonly secrets: readonly ChosenSecret[];
  readonly awaited: readonly string[];
  /** True if the host would wait, but for a rollback. */
  readonly isLastResort?: boolean;
}

export function selects(to: Selector, { name, groups }: Pick<Recipient, "name" | "groups">): boolean {
  return isForAll(to) || groups.has(JSON.stringify(to.tags)) || to.nodes?.includes(name) ||
    (to.hashed?.split(" ").includes(shortHash(name)) ?? false);
}

export function lastSuccess({ runs }: Recipient): SecretRun | undefined {
  return runs.findLast(({ isOk }) => isOk);
}

/** The content of a secret in a run, or in a choice. */
export function keyIn(run: Pick<SecretRun, "secrets"> | undefined, file: string): string {
  return run?.secrets.find((each) => each.file === file)?.key ?? DROPPED;
}

/** The names of the secrets whose content differs. */
export function differingSecrets(a: Pick<SecretRun, "secrets">, b: Pick<SecretRun, "secrets">): string[] {
  const files = new Set([...a.secrets, ...b.secrets].map(({ file }) => file));
  return [...files].filter((file) => keyIn(a, file) !== keyIn(b, file)).sort();
}

/** An event's sends, and the hosts that they may be for. */
export class Secrets {
  /** Oldest first. */
  readonly sends: readonly Send[];
  readonly hosts: ReadonlyMap<string, Recipient>;
  readonly #command: CommandSecrets;
  readonly #byId: ReadonlyMap<string, Send>;
  readonly #own: ReadonlySet<string>;
  /** The sends by the hash of each name that they list, or else under "". A thousand hosts may each have their own. */
  readonly #byHost = new Map<string, Send[]>();
  readonly #holders = once(() => this.#findHolders());
  readonly #needed = once(() => new Set(this.files().filter((file) => this.isInForce(file))));

  /** @param command the running command. Its own sends count although they have not succeeded yet. */
  constructor(sends: readonly Send[], hosts: readonly Recipient[], command: CommandSecrets = NO_COMMAND) {
    const all = Map.groupBy([...sends, ...command.sends], ({ id }) => id).values();
    this.sends = Array.from(all, (same) => same.reduce(mergeSends)).sort(byRank);
    this.hosts = new Map(hosts.map((host) => [host.name, host]));
    this.#command = command;
    this.#byId = new Map(this.sends.map((send) => [send.id, send]));
    this.#own = new Set(command.sends.map(({ id }) => id));
    for (const send of this.sends) {
      for (const hash of isByName(send.to) ? hashesIn(send.to) : [""]) {
        if (!this.#byHost.get(hash)?.push(send)) this.#byHost.set(hash, [send]);
      }
    }
  }

  /** The names of the secrets that were ever sent. */
  readonly files: () => readonly string[] = once(() =>
    [...new Set(this.sends.map(({ file }) => file))].sort()
  );

  /** Every send that selects the host, oldest first, whether or not it counts. */
  sentTo(host: Recipient): Send[] {
    return ["", shortHash(host.name)].flatMap((hash) => this.#byHost.get(hash) ?? [])
      .filter(({ to }) => selects(to, host)).sort(byRank);
  }

  /** A host uses the newest copy that was sent to it. A failed rollout's copy stays only where it worked. */
  sendOf(host: Recipient, file: string): Send | undefined {
    const hasWorked = ({ id }: Send) =>
      host.runs.some(({ isOk, secrets }) => isOk && secrets.some(({ send }) => send === id));
    return this.#standing(host, file).findLast((send) =>
      send.isOk || this.#own.has(send.id) || hasWorked(send)
    );
  }

  /** Like {@linkcode sendOf}, but ignores the rollouts that have not succeeded. */
  confirmedSendOf(host: Recipient, file: string): Send | undefined {
    return this.#standing(host, file).findLast(({ isOk }) => isOk);
  }

  /**
   * A host waits if no live host uses its copy, or if it has none and has never worked without one, although other
   * hosts were sent one.
   * @param expected the secrets that the version came with, in a set from before they were secrets.
   * @param isRollback a rollback of the first copy leaves its hosts without one, even if they never worked that way.
   */
  choose(host: Recipient, expected: readonly string[] = [], isRollback = false): Choice {
    const secrets: ChosenSecret[] = [];
    const awaited: string[] = [];
    for (const file of new Set([...this.files(), ...expected])) {
      const send = this.sendOf(host, file);
      const use = { file, key: send?.key ?? DROPPED, send: send?.id ?? "", holder: "" };
      const source = use.key === DROPPED ? {} : this.#sourceOf(host, use);
      const isNeeded = () =>
        this.#needed().has(file) &&
        !(isRollback && this.sends.every((each) => each.file !== file || isUndone(each, host)));
      const isMissing = send === undefined && (isNeeded() || expected.includes(file)) &&
        !host.runs.some((run) => run.isOk && keyIn(run, file) === DROPPED);
      if (source === undefined || isMissing) awaited.push(file);
      else secrets.push({ ...use, ...source });
    }
    return { secrets, awaited };
  }

  /**
   * A host that waits still rolls back, and keeps its secrets.
   * @param signed the ID of the set, if the version is signed. It verifies only with the secrets that it ran with.
   */
  chooseForRollback(host: Recipient, expected: readonly string[] = [], signed?: string): Choice {
    const choice = this.choose(host, expected, true);
    const signedWith = host.runs.findLast(({ isOk, files }) => isOk && files === signed);
    const run = signedWith ?? (choice.awaited.length > 0 ? lastSuccess(host) : undefined);
    const secrets = run?.secrets.map((use) => ({ ...use, ...copyIn(host.copies, use), holder: "" }));
    return secrets?.every(({ key, set }) => key === DROPPED || set)
      ? { secrets, awaited: [], isLastResort: run !== signedWith }
      : choice;
  }

  /** The secrets that a run would change on a host that has run before. */
  outdatedOn(host: Recipient, choice: Choice = this.choose(host)): string[] {
    const last = host.runs.at(-1);
    return last === undefined || choice.awaited.length > 0 ? [] : differingSecrets(last, choice);
  }

  /** True if some hosts were sent the secret by a send that passes the test, and it was not taken from all of them again. */
  isInForce(file: string, test = (_: Send) => true): boolean {
    const sends = this.sends.filter((send) => send.file === file);
    const drops = sends.filter(({ key, isOk }) => key === DROPPED && isOk);
    const isOver = (send: Send) => {
      const laterDrops = drops.filter((drop) => byRank(drop, send) > 0);
      const takenFrom = [...send.undone, ...laterDrops.map(({ to }) => to)];
      return takenFrom.some((to) => isForAll(to) || selectorKey(to) === selectorKey(send.to));
    };
    return sends.some((send) => send.key !== DROPPED && test(send) && !isOver(send));
  }

  #standing(host: Recipient, file: string): Send[] {
    return this.sentTo(host).filter((send) => send.file === file && !isUndone(send, host));
  }

  #sourceOf(host: Recipient, use: SecretUse): Pick<ChosenSecret, "set" | "holder"> | undefined {
    const uploaded = copyIn(this.#command.uploaded, use);
    if (uploaded !== undefined) return { set: uploaded.set, holder: "" };
    const found = this.#holders().get(`${use.file}/${use.key}`);
    const own = copyIn(host.copies, use);
    return found && own ? { set: own.set, holder: "" } : found;
  }

  /** A copy is handed out only while a live host uses it, or is returning to it. Any other may have been revoked. */
  #findHolders(): Map<string, Pick<ChosenSecret, "set" | "holder">> {
    const holders = new Map<string, Pick<ChosenSecret, "set" | "holder">>();
    for (const host of this.hosts.values()) {
      const success = lastSuccess(host);
      for (const { file, key, set } of host.copies) {
        const present = this.#byId.get(success?.secrets.find((each) => each.file === file)?.send ?? "");
        const isUsed = [success, host.runs.at(-1)].some((run) => keyIn(run, file) === key) ||
          present !== undefined && isUndone(present, host);
        if (isUsed && this.sendOf(host, file)?.key === key) {
          holders.set(`${file}/${key}`, { set, holder: host.name });
        }
      }
    }
    return holders;
  }
}

const NO_COMMAND: CommandSecrets = { sends: [], uploaded: [] };

export function isUndone({ undone }: Send, host: Pick<Recipient, "name" | "groups">): boolean {
  return undone.some((to) => selects(to, host));
}

/**
 * True if a rollback has undone the host's version and the secret that came with it, but has not reached the host.
 * Rerunning that version would pair it with the earlier version's secret.
 */
export function hasMissedRollback({ sends }: Secrets, host: Recipient, file: string): boolean {
  const last = host.runs.at(-1);
  const used = last?.secrets.find((each) => each.file === file)?.send;
  const send = sends.find(({ id }) => id === used);
  return send?.kind === "release" && send.cameWith === last!.version && isUndone(send, host);
}

function copyIn(
  copies: readonly SecretCopy[],
  { file, key }: Pick<SecretUse, "file" | "key">,
): SecretCopy | undefined {
  return copies.find((copy) => copy.file === file && copy.key === key);
}
