/** What a step of a sequence has truly done. The judge sees nothing else. */
import { isOrder, type Step } from "./notation.ts";

/** What a handler has received. */
export interface Version {
  readonly payload: string;
  readonly app: string | undefined;
  readonly env: string | undefined;
  /** Such as `v2`, or `v2(2,e1)` with files. Equal versions have equal texts. */
  readonly text: string;
}

export interface Run {
  readonly host: string;
  readonly version: Version;
  readonly hasSucceeded: boolean;
}

export interface HostState {
  readonly isUp: boolean;
  /** The version that it has begun last. */
  readonly version: Version | undefined;
  /** True if its last run has succeeded, and its service answers. */
  readonly isWorking: boolean;
}

/** The hosts that have joined, in the order of their joins. */
export type FleetState = ReadonlyMap<string, HostState>;

export interface Act {
  /** For `paste`, this is the pasted command. */
  readonly step: Step;
  readonly isPasted: boolean;
  /** The payload that the user has named in this rollback, or in the one that suggested it. */
  readonly named: string | undefined;
  /** The hosts that the command has selected, also those that are down. */
  readonly selected: readonly string[];
  /** Undefined if the step is no command, or is still open. */
  readonly exitCode: number | undefined;
  readonly output: readonly string[];
  /** The runs that have begun during the step, in their order. */
  readonly runs: readonly Run[];
  /** True if a host has run `prepare`. */
  readonly hasPrepared: boolean;
  /** True if an earlier rollout was open when the step began. */
  readonly metOpenRollout: boolean;
  readonly before: FleetState;
  readonly after: FleetState;
  /** The payload that a new host would get after the step. */
  readonly retained: string | undefined;
  readonly retainedBefore: string | undefined;
}

/** True if the command has ended with an error before it came to a host. Otherwise it counts the hosts that have failed. */
export function isRefused({ exitCode, runs, hasPrepared, output }: Act): boolean {
  const hasFailedHosts = output.some((line) => /^(?:Failed|Stopped): .* [1-9]\d* failed/.test(line));
  // A repeated rollback also exits with 1 while the bad version is still retained.
  const isDone = output.some((line) => line.startsWith("Nothing is left to do"));
  return exitCode === 1 && runs.length === 0 && !hasPrepared && !hasFailedHosts && !isDone;
}

export function hasFiles({ app, env }: Version): boolean {
  return (app ?? env) !== undefined;
}

/** The same step, as if no handler had got `.env`. */
export function withoutSecrets(act: Act): Act {
  const strip = ({ payload, app }: Version): Version => (
    { payload, app, env: undefined, text: app === undefined ? payload : `${payload}(${app})` }
  );
  const stripAll = (state: FleetState): FleetState =>
    new Map(
      Array.from(state, ([name, host]) => [name, { ...host, version: host.version && strip(host.version) }]),
    );
  const runs = act.runs.map((run) => ({ ...run, version: strip(run.version) }));
  return { ...act, runs, before: stripAll(act.before), after: stripAll(act.after) };
}

export function liveHosts(state: FleetState): [string, HostState][] {
  return [...state].filter(([, { isUp }]) => isUp);
}

/** The runs of a command: those that bring its payload, and those of a rollback, also an automatic one. */
export function partsOf({ step, runs }: Act): { forward: Run[]; back: Run[] } {
  if (!isOrder(step) || step.kind === "restart") return { forward: [], back: [] };
  const [first] = runs;
  const isForward = (run: Run) =>
    step.kind !== "rollback" && run.version.payload === step.payload &&
    run.version.text === first!.version.text &&
    run === runs.find(({ host }) => host === run.host);
  return { forward: runs.filter(isForward), back: runs.filter((run) => !isForward(run)) };
}

/** The versions that the hosts had before a rollback gave them others. */
export function leftBy({ runs, before }: Act): Version[] {
  return runs.flatMap(({ host, version }) => {
    const had = before.get(host)!.version;
    return had === undefined || had.text === version.text ? [] : had;
  });
}

/** The words after `serf rollback`, if the output suggests such a command. Of one for each group, this is the first. */
export function adviceOf({ output }: Pick<Act, "output">): string[] | undefined {
  const words = output.flatMap((line) => /run: serf rollback (.*)$/.exec(line)?.[1] ?? []).at(-1);
  return words?.replace(/ && .*/, "").split(" ").map((word) => word.replaceAll("'", ""));
}

/** Such as `v2 v1, retained v2`: the version that each live host has begun last. */
export function endText({ after, retained }: Act): string {
  const versions = liveHosts(after).map(([, { version }]) => version?.text ?? "none").join(" ");
  return `${versions}, ${retained === undefined ? "nothing retained" : `retained ${retained}`}`;
}

/** The step, the output of its command, its runs, and the state after it. */
export function actText(act: Act): string {
  const { step, output, runs, exitCode, after } = act;
  const runTexts = runs.map(({ host, version, hasSucceeded }) =>
    `${host} ${version.text}${hasSucceeded ? "" : " (failed)"}`
  );
  const hostTexts = [...after].map(([name, { isUp, version, isWorking }]) =>
    `${name} ${version?.text ?? "none"}${!isUp ? " (down)" : isWorking ? "" : " (broken)"}`
  );
  return [
    `$ ${step.text}${act.isPasted ? " (pasted)" : ""}`,
    ...output.map((line) => `  | ${line}`),
    ...exitCode === undefined ? [] : [`  exit ${exitCode}`],
    ...runs.length === 0 ? [] : [`  ran: ${runTexts.join(", ")}`],
    `  now: ${hostTexts.join(", ")}; retained: ${act.retained ?? "nothing"}`,
  ].join("\n");
}
