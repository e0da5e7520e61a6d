/** What one step really did: the command as it was typed, and the files that handlers got. The checker sees nothing else. */

/** The handlers of the sequences list `key` under `secrets` whenever a command sends it. */
export const SECRETS: readonly string[] = ["env", "key"];

/** Contents by file name. `env` stands for `.env`. */
export type Files = ReadonlyMap<string, string>;

export interface Run {
  readonly host: string;
  readonly payload: string;
  readonly files: Files;
  readonly isOk: boolean;
}

/** A host that the cluster knows. */
export interface Member {
  readonly name: string;
  readonly tags: Readonly<Record<string, string>>;
  readonly isUp: boolean;
  /** Its runs since it was last built. */
  readonly runs: readonly Run[];
}

export interface Order {
  /** `edit` is `serf app env`. */
  readonly kind: "rollout" | "rollback" | "event" | "restart" | "edit";
  /** Without the ID of a build. */
  readonly payload: string | undefined;
  readonly namesBuild: boolean;
  /** The contents of `-file`, and undefined for `-drop`. */
  readonly files: ReadonlyMap<string, string | undefined>;
  readonly flags: readonly string[];
  readonly nodes: readonly string[];
  /** A regular expression for each tag. */
  readonly tags: Readonly<Record<string, string>>;
  /** The host on which it was typed. */
  readonly via: string;
  readonly isPasted: boolean;
  /** True if it ended with an error before it reached a host. */
  readonly isRefused: boolean;
  /** Undefined while it is still running. */
  readonly exitCode: number | undefined;
}

export interface Deed {
  /** Undefined if the step is not a command. */
  readonly order: Order | undefined;
  readonly runs: readonly Run[];
  readonly before: readonly Member[];
  readonly after: readonly Member[];
}

export type CommandDeed = Deed & { readonly order: Order };

export function isAccepted(deed: Deed): deed is CommandDeed {
  return deed.order?.isRefused === false;
}

/** Exit code 2 means that some hosts were left out. */
export function hasSucceeded({ exitCode }: Order): boolean {
  return exitCode === 0 || exitCode === 2;
}

export function hasFilter({ nodes, tags }: Order): boolean {
  return nodes.length + Object.keys(tags).length > 0;
}

export function selects({ nodes, tags }: Order, host: Member): boolean {
  return (nodes.length === 0 || nodes.includes(host.name)) &&
    Object.entries(tags).every(([tag, pattern]) => new RegExp(pattern).test(host.tags[tag] ?? ""));
}

export function liveTargets(order: Order, hosts: readonly Member[]): Member[] {
  return hosts.filter((host) => host.isUp && selects(order, host));
}

export function workingRun({ runs }: Member): Run | undefined {
  return runs.findLast(({ isOk }) => isOk);
}

/** The files that belong to the version. */
export function codeIn<T>(files: ReadonlyMap<string, T>): Map<string, T> {
  return new Map([...files].filter(([name]) => !SECRETS.includes(name)));
}

/** Such as `v2[a2+c1]`: the payload and its files, without the secrets. */
export function versionOf({ payload, files }: Run): string {
  return `${payload}[${[...codeIn(files).values()].sort().join("+")}]`;
}

/** True if the run belongs to a rollback, including an automatic one, which is a host's second run in a command. */
export function isGoingBack({ order, runs }: Deed, run: Run): boolean {
  if (order === undefined || order.kind === "rollback") return order !== undefined;
  const isForward = run === runs.find(({ host }) => host === run.host) &&
    run.payload === (order.payload ?? run.payload) &&
    [...order.files].every(([name, content]) => run.files.get(name) === content);
  return hasRolledBackItself(order) && !isForward;
}

export function hasRolledBackItself({ flags, exitCode }: Order): boolean {
  return flags.includes("-auto-rollback") && exitCode === 1;
}

/** The host as it was just before one of the step's runs. */
export function hostBefore({ after }: Deed, run: Run): Member {
  const host = after.find(({ name }) => name === run.host)!;
  return { ...host, runs: host.runs.slice(0, host.runs.indexOf(run)) };
}
