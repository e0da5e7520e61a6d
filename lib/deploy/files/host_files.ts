/** The files of deployments on one agent, as a target and as a leader. See files.md. */
import { attempt } from "../../base/attempt.ts";
import { errorText } from "../../base/error_text.ts";
import { type Logger, LogLevel } from "../../base/ports.ts";
import { isLoopback } from "../../base/special_addresses.ts";
import type { FileSet } from "../../files/file_set.ts";
import type { FileSets } from "../../files/file_sets.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import type { AwaitedReport } from "../../health/deployments.ts";
import type { Serf } from "../../serf/serf.ts";
import type { ExtraFile } from "../../support/extra_file.ts";
import type { Records } from "../records/records.ts";
import { catchUpWith, type RunRequest } from "../host/verdict.ts";
import { deploymentText } from "../model/labels.ts";
import type { PeerCalls } from "../peers/peer_calls.ts";
import { type Entry, isSameRevision, type Revision, versionIn } from "../model/entry.ts";
import type { RetainedValues } from "../retained/retained_values.ts";
import type { Settings } from "../model/request.ts";
import { AwaitedFiles } from "./awaited_files.ts";
import { FIND, type FindReply, type FindRequest, HOLDS, OFFER } from "./calls.ts";
import { CommandUpload } from "./command_upload.ts";
import { FileClaims } from "./file_claims.ts";
import type { partsOf } from "../model/identity.ts";
import { Offers } from "./offers.ts";
import { type FileSupport, openSets } from "./opening.ts";
import { firstOfEachSet, keptSets, usesOf } from "./rules.ts";
import { RunFiles } from "./run_files.ts";
import { Search } from "./search.ts";
import { FileDistribution } from "./file_distribution.ts";
import { ValueSets } from "./value_sets.ts";

/** A reply about one version has at most so many sets. */
const KNOWN_MAX = 8;

export interface HostFileParts extends FileSupport {
  readonly serf: Serf;
  readonly calls: PeerCalls;
  readonly extras: ExtraFile;
  readonly records: Pick<Records, "of" | "all">;
  readonly retained: Pick<RetainedValues, "table">;
  readonly logger: Logger;
  /** The handlers of a roll-out with this name. */
  handlersOf(name: string): readonly EventHandler[];
  /** A catch-up has its files now, or has waited too long for them. */
  onChanged(): void;
}

export class HostFiles {
  readonly search: Search;
  readonly #parts: HostFileParts;
  readonly #claims: FileClaims;
  readonly #offers: Offers;
  readonly #valueSets: ValueSets;
  /** For the retained values with which a catch-up is due. */
  readonly #awaited = new Map<Entry, AwaitedFiles>();

  constructor(parts: HostFileParts) {
    const { platform: { clock, random, files }, serf, calls, extras, directory } = parts;
    const findHolders = (set: FileSet) => this.search.holders(set, this.#claims.likelyHolders(set));
    const open = (kept: readonly FileSet[]) => openSets({ ...parts, findHolders }, kept);
    const takesFiles = (name: string) => parts.handlersOf(name).some(({ files }) => files);
    this.#parts = parts;
    this.search = new Search({ roster: serf, calls, random });
    this.#valueSets = new ValueSets(extras, (name) => parts.retained.table.valueOf(name)?.place);
    this.#claims = new FileClaims({ clock, extras, open, needed: () => this.#needed() });
    this.#offers = new Offers({ clock, claims: this.#claims, takesFiles });
    calls.serve(FIND, (request) => this.#find(request));
    calls.serve(
      HOLDS,
      (set) => ({ isWhole: this.#hasWhole(set), hasPart: this.sets?.hasPart(set) ?? false }),
    );
    calls.serve(OFFER, (offer) => this.#offers.answer(offer));
    const hasDirectory = directory !== undefined && attempt(() => files.stat(directory)) !== undefined;
    if (hasDirectory || this.#needed().length > 0) {
      this.#claims.open().catch((error) => this.#warn(`The kept files cannot be read: ${errorText(error)}`));
    }
  }

  /** Undefined as long as this agent has no files. */
  get sets(): FileSets | undefined {
    return this.#claims.sets;
  }

  /** These catch-ups wait for files that have not arrived. */
  get awaited(): AwaitedReport[] {
    return [...this.#awaited].flatMap(([{ name }, { files: { fault }, sinceWallMs }]) =>
      fault === "" ? [] : { name, atMs: Math.round(sinceWallMs), failure: fault }
    );
  }

  /** The version and the id of the files of a retained value, if this host knows them. */
  retainedOf(name: string): ReturnType<typeof partsOf> | undefined {
    const value = this.#parts.retained.table.valueOf(name);
    const set = value && this.#setAt(name, value.place);
    return set && { version: versionIn(value!).version, files: set.id };
  }

  /** Begins to receive the files of one client. */
  upload(): CommandUpload {
    return new CommandUpload(this.#claims, this.search);
  }

  /**
   * Creates the transfer for the roll-out `id`, which this agent leads. If it has the set, it keeps it until the end.
   */
  send(id: number, { name, version, files }: Pick<Settings, "name" | "version" | "files">): FileDistribution {
    const { platform: { clock }, serf, calls } = this.#parts;
    const prepare = async () => {
      const set = files === "" ? undefined : await this.search.named({ name, version, id: files }, "");
      return set && { set, claim: this.#hasWhole(set) ? this.#claims.claim(set, "", true) : undefined };
    };
    return new FileDistribution({ clock, calls, prepare }, { id, name, from: serf.localMember().name });
  }

  /** Whoever may roll out can run code through a handler with `files`. Without a key, that is every host in the network. */
  warnIfOpen(handlers: readonly EventHandler[]): void {
    const { serf, transport } = this.#parts;
    if (serf.memberlist.keyring?.verifyIncoming || isLoopback(transport.bound.ip)) return;
    if (!handlers.some(({ files }) => files)) return;
    const effect = "every host that reaches this agent can read its files, and send it files to run";
    this.#warn(`A handler has 'files', but gossip needs no key: ${effect}. Set encrypt_key`);
  }

  /** The files for a run. A catch-up gets the copies that {@linkcode prepare} has made for it. */
  forRun(runRequest: RunRequest): RunFiles {
    const [, awaited] = [...this.#awaited].find(([{ place }]) => isSameRevision(place, runRequest.place)) ??
      [];
    return runRequest.trigger === "catch-up" && awaited !== undefined
      ? awaited.files
      : this.#newFiles(runRequest);
  }

  /** Call it at the end of a run. The files of a catch-up stay for its next attempt, if no handler has got them. */
  release(files: RunFiles): void {
    const [value] = [...this.#awaited].find(([, awaited]) => awaited.files === files) ?? [];
    if (value !== undefined && !files.isUsed && files.fault === "") return;
    this.#awaited.delete(value!);
    files.close();
  }

  /** Begins to get the files for a catch-up, unless it has begun. @returns undefined if these handlers take none. */
  prepare(value: Entry, handlers: readonly EventHandler[]): AwaitedFiles | undefined {
    const { platform: { clock }, onChanged } = this.#parts;
    const count = handlers.filter(({ files }) => files).length;
    if (count === 0 || this.#awaited.has(value)) return count === 0 ? undefined : this.#awaited.get(value);
    const subject = deploymentText(value.name, versionIn(value).version);
    const onFailure = (failure: string) =>
      this.#warn(`Catching up with ${subject} waits for its files: ${failure}`);
    const awaited = new AwaitedFiles(
      { clock, onChanged, onFailure },
      this.#newFiles(catchUpWith(value)),
      count,
    );
    this.#awaited.set(value, awaited);
    return awaited;
  }

  /** True if a catch-up has waited for its files for a minute, and they do not come. */
  isOverdue(value: Entry): boolean {
    return this.#awaited.get(value)?.isOverdue ?? false;
  }

  /** Stores which set belongs to the deployment at this place. A retained value with that place then has this set. */
  linkSet(name: string, place: Revision, set: FileSet): void {
    this.#valueSets.add(name, place, set);
    void this.#parts.extras.save();
  }

  /**
   * Keeps the set of a roll-out that has succeeded here without its files, as after `only_if`. If the roll-out is
   * retained, later hosts may have to fetch the set from this one.
   */
  keepSetOfSkippedRun({ name, place, files = "" }: RunRequest): void {
    const set = this.#claims.claimed(files);
    if (set === undefined || !this.#parts.handlersOf(name).some(({ files }) => files)) return;
    this.linkSet(name, place!, set);
    this.#offers.keepUntilExpiry(set);
  }

  /** Call it after a change of the records, the values or the handlers. @param isDue true while a catch-up is due, or runs. */
  review(isDue: (value: Entry) => boolean): void {
    for (const [value, awaited] of this.#awaited) {
      if (isDue(value)) continue;
      this.#awaited.delete(value);
      awaited.close();
    }
    if (this.sets === undefined) return;
    for (const { name, place } of this.#parts.retained.table.values) {
      const set = this.#setAt(name, place);
      if (set !== undefined) this.#valueSets.add(name, place, set);
    }
    this.#claims.review();
  }

  close(): void {
    this.#claims.close();
    this.#offers.close();
    for (const awaited of this.#awaited.values()) awaited.stop();
  }

  #newFiles(runRequest: RunRequest): RunFiles {
    const claim = async () => {
      const set = await this.#resolve(runRequest);
      return set && this.#claims.claim(set, runRequest.from);
    };
    const flags = runRequest.trigger === "catch-up" ? "-retain -file" : "-file";
    const advice = `Start a host that has them, or roll out with ${flags}`;
    return new RunFiles({ clock: this.#parts.platform.clock, claim, advice });
  }

  /**
   * Finds the set for a run. A leader names it by its id. A catch-up with a roll-out takes only the set of that
   * roll-out, because another set with the same payload is another version. An event can also take the newest set for
   * its payload.
   */
  async #resolve(
    { trigger: way, name, payload, place, files, from }: RunRequest,
  ): Promise<FileSet | undefined> {
    const request = { name, version: versionIn({ payload }).version, ...place?.stamp ? { place } : {} };
    if (this.#needed().length > 0) await this.#claims.open();
    if (files) return await this.search.named({ ...request, id: files }, from);
    const isOfRollout = way === "catch-up" && place?.number === 0;
    const set = await (isOfRollout ? this.search.placed(request) : this.search.forEvent(request));
    if (set !== undefined && way === "catch-up") this.linkSet(name, place!, set);
    return set;
  }

  /** The set of the deployment at this place, if this host knows it. */
  #setAt(name: string, place: Revision | undefined): FileSet | undefined {
    const run = this.#parts.records.of(name).runs.findLast((run) =>
      run.files && isSameRevision(run.place, place)
    );
    return this.#valueSets.at(name, place) ?? run?.files;
  }

  /** Answers the request FIND. */
  #find({ name, version, id, place }: FindRequest): FindReply {
    const uses = usesOf(this.#parts.records.of(name).runs).filter((use) => use.version === version);
    const placed = id === undefined
      ? this.#setAt(name, place)
      : this.#claims.claimed(id) ?? uses.find(({ set }) => set.id === id)?.set;
    const sets = firstOfEachSet(uses.reverse()).slice(0, KNOWN_MAX)
      .map(({ set, stamp, isTakenBack }) => ({ set, stamp, isTakenBack, isWhole: this.#hasWhole(set) }));
    return { ...placed && { placed }, sets };
  }

  /** The sets that must stay without a claim: those of the retained values, and those that a rollback may need. */
  #needed(): FileSet[] {
    const { records, retained } = this.#parts;
    return [
      ...retained.table.values.flatMap(({ name, place }) => this.#setAt(name, place) ?? []),
      ...records.all.flatMap(({ runs }) => keptSets(usesOf(runs))),
    ];
  }

  #hasWhole(set: Pick<FileSet, "digest">): boolean {
    return this.sets?.hasWhole(set) ?? false;
  }

  #warn(text: string): void {
    this.#parts.logger.log(LogLevel.warn, `agent: ${text}`);
  }
}
