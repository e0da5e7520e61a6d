/** What must be true of the versions that handlers get, and of those that hosts keep. See also secret_rules.ts. */
import { Buffer } from "node:buffer";
import type { Command } from "../world/command.ts";
import type { Host, Run } from "../world/host.ts";
import type { World } from "../world/world.ts";
import { GOSSIP_MS, handlerOf, isCalm, type Verdicts } from "./facts.ts";
import { deploymentsOf } from "./rest_rules.ts";
import { SECRET_NAMES } from "./secret_rules.ts";

/** The present set, the retained one, and two good ones. */
const KEPT_MAX = 4;
/** Log messages for the injected faults. */
const NOTICED = {
  "noticed: a damaged piece from a peer": /A piece of file set .* is damaged/,
  "noticed: a damaged kept copy": /Stored file set .* is damaged/,
  "noticed: no room": /the files need .* on its disk/,
  "noticed: lost files": /no live member has/,
};

/** The files that a command sent, without a secret. The file `number` has the number. `-keep-files` adds others. */
export interface Build {
  readonly number: number;
  readonly payload: string;
  readonly files: ReadonlyMap<string, Uint8Array>;
  readonly command: Command;
}

export class FileRules {
  constructor(readonly world: World, readonly builds: readonly Build[], readonly verdicts: Verdicts) {}

  judge(): void {
    const { world, verdicts } = this;
    for (const run of world.runs) this.#files(run);
    for (const command of world.rollouts) this.#drain(command);
    for (const crash of world.crashes) verdicts.expect("crash", false, world.nowMs, crash);
    const story = world.timeline(true);
    for (const [what, pattern] of Object.entries(NOTICED)) if (pattern.test(story)) verdicts.count(what);
    this.#expect("secret", !/[0-9a-f]{64}/.test(story), "a log or a command shows a hash");
  }

  /** Lost files keep no host out of DNS that has served, and nothing stays on the disks without a reason. */
  judgeAtRest(): void {
    for (const host of this.world.hosts.filter(({ isUp }) => isUp)) {
      const { name, builtMs, largeFiles: { disk } } = host;
      const listed = host.listed.get("web")!;
      // A host that has just been built can be listed before it has found its cluster.
      const hasServed = deploymentsOf(host).some(({ outcome, endMs }) =>
        outcome === "ok" && listed.always(Math.max(builtMs, endMs) + 5_000, endMs + 8_000)
      );
      if (hasServed) this.#expect("dns", listed.isOn, `${name} has served, and is not in DNS`);
      const numbers = this.builds.filter(({ files }) =>
        disk.pieces.some((piece) => isEqual(disk.files.get(piece), files.get("number")))
      ).map(({ number }) => number);
      const limit = handlerOf(host, "deploy")?.files ? KEPT_MAX : 0;
      this.#expect("kept", numbers.length <= limit, `${name} keeps the sets ${numbers}`);
      this.#expect("kept", limit > 0 || disk.files.size === 0, `${name} takes no files, but keeps some`);
    }
  }

  /**
   * The command has succeeded, and the last run of each of these hosts has had this set. With `-keep-files`, the base
   * must be the build before it.
   */
  judgeArrival(
    { label, hasSucceeded, isRetained, output }: Command,
    { number, files: named, command }: Build,
    hosts: readonly Host[],
  ): void {
    this.#expect("good", hasSucceeded && isRetained, `${label} has not succeeded: ${output}`);
    for (const host of hosts) {
      const last = deploymentsOf(host).at(-1);
      const present = last && this.#buildOf(last)?.number;
      this.#expect(
        "good",
        present === number,
        `${host.name} has the set ${present} after ${label}, not ${number}`,
      );
      if (command.has("keep-files")) {
        const expected = new Map([...this.builds[number - 2]!.files, ...named]);
        this.#expect(
          "keep",
          areEqual(codeOf(last), expected),
          `${host.name} has kept other files after ${label}`,
        );
      }
      const { files, pieces } = host.largeFiles.disk;
      this.#expect("kept", files.size === pieces.length, `${host.name} keeps a handler's copy`);
    }
  }

  /** A handler gets exactly one set that was sent with its payload: that of its rollout, if this has named one. */
  #files(run: Run): void {
    const { number, handler, files, payload, startMs } = run;
    const expect = (holds: boolean, text: string) =>
      this.verdicts.expect("files", holds, startMs, `run #${number} ${text}`);
    if (!handler.files) return expect(files === undefined, "has got files without asking for them");
    if (codeOf(run).size === 0 && this.#mayGoBackWithoutFiles(run)) return;
    const build = this.#buildOf(run);
    const named = this.builds.find(({ command }) => command.hasFollowed(run));
    expect(build !== undefined, `has got a wrong or partial set: ${[...files?.keys() ?? []]}`);
    if (build === undefined) return;
    expect(build.payload === payload, `has the payload ${payload}, but the files of ${build.payload}`);
    expect((named ?? build) === build, `of ${named?.command.label} has got the set ${build.number}`);
    if (build.command.has("keep-files")) this.#keptFiles(run, build);
  }

  /**
   * All runs of a build with `-keep-files` get the same files. Those that it has not named are all the others of one
   * set that has succeeded before, or that the manual allows without a success.
   */
  #keptFiles(run: Run, build: Build): void {
    const { world } = this;
    const expect = (holds: boolean, text: string) =>
      this.verdicts.expect(
        "keep",
        holds,
        run.startMs,
        `run #${run.number} of ${build.command.label} ${text}`,
      );
    const first = world.runs.find((each) => this.#buildOf(each) === build)!;
    if (first !== run) {
      return expect(areEqual(codeOf(run), codeOf(first)), `differs from run #${first.number}`);
    }
    const fits = (base: Pick<Run, "files">) =>
      areEqual(codeOf(run), new Map([...codeOf(base), ...build.files]));
    const successes = world.runs.filter(({ handler, outcome, endMs }) =>
      handler.files && outcome === "ok" && endMs <= run.startMs
    );
    // A new host has nothing to keep if the command selects only it, if it has not joined yet, or if every other agent
    // is down, or has been paused since the host was built.
    const builtMs = run.host.buildsMs.findLast((ms) => ms <= run.startMs)!;
    const isNewHost = !successes.some(({ host, endMs }) => host === run.host && endMs >= builtMs);
    const isAlone = build.command.values("node").length > 0 ||
      build.command.startMs - builtMs < GOSSIP_MS ||
      world.hosts.every((host) =>
        host === run.host || !host.up.at(build.command.startMs) ||
        host.troubled.totalMs(builtMs, build.command.startMs) === build.command.startMs - builtMs
      );
    const hasNoBase = codeOf(run).size === build.files.size && isAlone && isNewHost;
    expect(
      hasNoBase || successes.length === 0 || [...successes, ...this.#unprovenBases(run, build)].some(fits),
      "has kept the files of no earlier success",
    );
  }

  /**
   * Returns the earlier sets that can be the base of `-keep-files` even if they have failed. If the build repeats a
   * payload, the base is the newest build, or the newest one that has run. That build must have the same payload, and
   * must have been sent to this host. If the payload is new, the base is the retained version.
   */
  #unprovenBases({ startMs, host }: Run, { number, payload, command }: Build): Pick<Run, "files">[] {
    const earlier = this.world.runs.filter((run) => run.startMs < startMs && run.files !== undefined);
    const before = this.builds.filter((build) => build.number < number);
    if (!before.some((build) => build.payload === payload)) {
      return earlier.filter((run) => run.payload === command.valueBefore);
    }
    const newest = before.slice(-1).filter((build) =>
      build.payload === payload && !build.command.hasSelection
    );
    const last = before.findLast((build) => earlier.some((run) => this.#buildOf(run) === build));
    const runs = earlier.filter((run) =>
      last?.payload === payload && this.#buildOf(run) === last &&
      (run.host === host || !last.command.hasSelection)
    );
    return [...newest, ...runs];
  }

  /** A rollback to a version that was sent without files gives an empty directory, and so does its retained value. */
  #mayGoBackWithoutFiles({ payload, startMs }: Run): boolean {
    const earlier = this.world.commands.filter((command) => command.startMs <= startMs);
    return earlier.some((command) => command.isRollback || command.has("auto-rollback")) &&
      earlier.some((command) => command.payload === payload && command.values("file").length === 0);
  }

  /** A host that fails for lack of its files has not left DNS. Other runs and faults can be the cause too. */
  #drain({ results, startMs, label }: Command): void {
    const { world } = this;
    for (
      const { member, atMs } of results.filter(({ text }) => /no live member has|the files need/.test(text))
    ) {
      const host = world.host(member);
      const isAlone = !host.runs.some((run) => run.endMs > startMs - 10_000 && run.startMs < atMs + 10_000);
      if (!isAlone || !isCalm(world, [host], startMs, atMs + 10_000)) continue;
      // This rollout can have replaced an earlier one that had drained the host. The host must then return to DNS.
      // The two commands poll independently, so either can print its result first.
      const replaced = world.rollouts.flatMap(({ results }) => results).findLast((other) =>
        other.member === member && other.text.includes("has replaced it") && startMs <= other.atMs &&
        other.atMs < atMs + GOSSIP_MS
      );
      const listed = host.listed.get("web")!;
      const hasReturned = replaced !== undefined && listed.at(replaced.atMs + GOSSIP_MS);
      const leftMs = listed.lastEnd(hasReturned ? Math.min(replaced.atMs, atMs) : startMs, atMs + GOSSIP_MS);
      this.verdicts.expect(
        "drain",
        leftMs === undefined,
        atMs,
        `${label} has drained ${member} without its files`,
      );
    }
  }

  #buildOf(run: Run): Build | undefined {
    const code = codeOf(run);
    return this.builds.find(({ command, files }) =>
      (command.has("keep-files") ? includes : areEqual)(code, files)
    );
  }

  #expect(kind: string, holds: boolean, text: string): void {
    this.verdicts.expect(kind, holds, this.world.nowMs, text);
  }
}

function includes(all: Build["files"], some: Build["files"]): boolean {
  return [...some].every(([name, content]) => isEqual(content, all.get(name)));
}

function areEqual(a: Build["files"], b: Build["files"]): boolean {
  return a.size === b.size && includes(a, b);
}

function isEqual(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a !== undefined && b !== undefined && Buffer.compare(a, b) === 0;
}

/** The files of the run's version. */
function codeOf(run: Pick<Run, "files"> | undefined): Build["files"] {
  return new Map([...run?.files ?? []].filter(([name]) => !SECRET_NAMES.includes(name)));
}
