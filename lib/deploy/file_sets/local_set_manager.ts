/**
 * Manages this host's _file sets_. A file set is a group of files sent with a deployment. See file-rules.md.
 *
 * This module is the entry point to the folder, both for coordinating a rollout and for taking part in one. The code in
 * this folder decides which files to use, when to download them and how long to keep them (see set_policy.ts). Storage
 * and downloads are implemented in lib/transfer.
 */
import { attempt } from "../../base/attempt.ts";
import { errorText } from "../../base/error_text.ts";
import { type Logger, LogLevel } from "../../base/ports.ts";
import { isLoopback } from "../../base/special_addresses.ts";
import { fitting } from "../../peers/peer_calls.ts";
import { sleep } from "../../support/timing.ts";
import { changedNames, contentOf, type FileList } from "../../transfer/file_list.ts";
import type { FileSet } from "../../transfer/file_set.ts";
import type { FileSets, KeptSets } from "../../transfer/file_sets.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import type { AwaitedReport } from "../../report/deployments.ts";
import type { SurvivingScripts } from "../../handlers/surviving_scripts.ts";
import type { Serf } from "../../serf/serf.ts";
import { type RetainedEntry, versionIn } from "../../retained/entry.ts";
import { deploymentText } from "../model/labels.ts";
import type { SentSet } from "../model/origins.ts";
import { contentKey, separatesSecrets, shortHash } from "../model/sends.ts";
import { chooseSecrets, type HostChoice } from "../secrets/host_choice.ts";
import { LocalSecrets, type LocalSecretsOptions } from "../secrets/local_secrets.ts";
import type { Settings } from "../model/request.ts";
import { isSameRevision, type Revision } from "../../retained/revision.ts";
import { catchUpWith, type RunRequest } from "../model/run_request.ts";
import type { VersionIdentity } from "../model/version_identity.ts";
import type { RetainedValues } from "../../retained/retained_values.ts";
import { CatchUpPrefetcher } from "./catch_up_prefetcher.ts";
import { CHANGES, FIND, type FindReply, type FindRequest, HOLDS, OFFER } from "./calls.ts";
import { type Base, CommandUpload } from "./command_upload.ts";
import { isEmptySet, unlessEmpty } from "./empty_set.ts";
import { FileClaims } from "./file_claims.ts";
import { FileDistribution } from "./file_distribution.ts";
import { Offers } from "./offers.ts";
import { type FileSupport, openSets } from "./open_store.ts";
import { FetchAndCopyTask } from "./fetch_and_copy_task.ts";
import { admit, type Admitted } from "./set_admission.ts";
import { firstOfEachSet, runningWith, setOf, usesOf } from "./set_policy.ts";
import { SetRetention } from "./set_retention.ts";
import { SetSearch } from "./set_search.ts";
import { ValueSets } from "./value_sets.ts";

/** A FIND reply lists this many of a version's newest sets, plus any older sets that the host still has. */
const KNOWN_MAX = 8;
const KNOWN_BYTES_MAX = 32_000;
const REJOIN_TRIES = 15;
const REJOIN_PAUSE_MS = 2_000;

export interface LocalSetManagerOptions extends Omit<LocalSecretsOptions, "store"> {
  readonly support: FileSupport;
  readonly serf: Serf;
  readonly survivors: SurvivingScripts;
  readonly retained: RetainedValues;
  readonly logger: Logger;
  /** Called when a catch-up's files become ready or overdue. */
  onChanged(): void;
}

export class LocalSetManager {
  readonly search: SetSearch;
  readonly secrets: LocalSecrets;
  readonly #options: LocalSetManagerOptions;
  readonly #claims: FileClaims;
  readonly #retention: SetRetention;
  readonly #offers: Offers;
  readonly #started: Promise<void>;
  readonly #valueSets: ValueSets;
  /** A prefetcher for each retained value whose catch-up is due. */
  readonly #awaited = new Map<RetainedEntry, CatchUpPrefetcher>();
  /** False until the stored sets have been read, or have turned out to be missing or unreadable. */
  #isReady = false;

  constructor(options: LocalSetManagerOptions) {
    const { cluster, support, extras } = options;
    const { clock, calls } = cluster;
    const findHolders = (set: FileSet) => this.search.holders(set, this.#claims.likelyHolders(set));
    const open = (kept: () => KeptSets) =>
      openSets(support, { ...options, log: this.secrets.log }, findHolders, kept);
    this.#options = options;
    this.search = new SetSearch(cluster);
    this.#valueSets = new ValueSets(extras, (name) => options.retained.table.valueOf(name)?.revision);
    this.secrets = new LocalSecrets({
      ...options,
      store: {
        isReady: () => this.#isReady,
        hasWhole: (set) => this.#hasWhole(set),
        keyOf: (set, file) => this.#keyOf(set, file),
        retained: (name) => {
          const set = this.#retainedSet(name);
          return set && { set, stamp: options.retained.table.valueOf(name)!.revision.stamp };
        },
      },
    });
    this.#retention = new SetRetention({
      ...options,
      clock,
      versionsKept: support.versionsKept,
      retainedSet: (name) => this.#retainedSet(name),
      secretSets: (name, versions) => this.secrets.keptSets(name, versions),
      buildOf: (name, set) => this.buildOf(name, set).build,
      takesFiles: (name) => this.#copiesFor(name) > 0,
      review: () => this.#claims.review(),
    });
    this.#claims = new FileClaims(clock, extras, { open, needed: () => this.#retention.update() });
    this.#offers = new Offers(clock, this.#claims, (name) => this.#copiesFor(name));
    calls.serve(FIND, (request, agentVersion) => this.#find(request, agentVersion));
    calls.serve(
      HOLDS,
      (set) => ({ isWhole: this.#hasWhole(set), hasPart: this.sets?.hasPart(set) ?? false }),
    );
    calls.serve(CHANGES, ({ name, id }) => ({ names: this.#changedNames(name, id) }));
    calls.serve(OFFER, (offer) => this.#offers.answer(offer));
    // Deferred because the owner cannot look up handlers until its own constructor has returned.
    this.#started = Promise.resolve().then(() => this.#start());
  }

  /** Undefined as long as this agent has no files. */
  get sets(): FileSets | undefined {
    return this.#claims.sets;
  }

  /** The catch-ups that are stuck waiting for their files. */
  get awaited(): AwaitedReport[] {
    return [...this.#awaited].flatMap(([{ name }, { files: { fault }, sinceWallMs }]) =>
      fault === "" ? [] : { name, atMs: Math.round(sinceWallMs), failure: fault }
    );
  }

  /** A retained value's version and file set ID, if this host knows them. */
  retainedOf(name: string): VersionIdentity | undefined {
    const value = this.#options.retained.table.valueOf(name);
    const set = this.#retainedSet(name);
    return set && { version: versionIn(value!).version, files: set.id };
  }

  /** The IDs of an event's recorded file sets that this host still has. Undefined until the store is open. */
  storedSets(name: string): string[] | undefined {
    const sets = this.#options.records.of(name).runs.flatMap(({ files }) => files ?? []);
    return this.sets && [...new Set(sets.filter((set) => this.#hasWhole(set)).map(({ id }) => id))];
  }

  /** See {@linkcode BUILD}. */
  buildOf(name: string, set: SentSet | undefined): { build?: string } {
    const secrets = this.secrets.filesOf(name);
    if (!set?.files.some((file) => secrets.has(file.name))) return {};
    const keys = set.files.filter((file) => !secrets.has(file.name))
      .map((file) => [file.name, this.#keyOf(set, file.name)?.split(".")[0] ?? set.id]);
    return { build: shortHash(JSON.stringify(keys)) };
  }

  /** See {@linkcode chooseSecrets}. */
  async presentSecrets(name: string, peersMax: number): Promise<HostChoice> {
    await this.#started;
    return await chooseSecrets(this.#options.cluster, this.secrets, { name, witnesses: [], peersMax });
  }

  /** @returns undefined if no live member can provide the set's file list. */
  async listOf(name: string, { version, files: id, holder }: Base): Promise<FileList | undefined> {
    const set = await this.search.byId({ name, version, id }, holder);
    if (set === undefined) return undefined;
    // Members remember sets that they have deleted, and a download would wait for such a set until it times out.
    const [source] = this.sets?.hasPart(set) ? [""] : await this.search.holders(set, [holder]);
    return source === undefined
      ? undefined
      : await this.#claims.fetchList(set, source).catch(() => undefined);
  }

  /** Starts receiving a client's files. @param name the rollout's event name. An RPC client may omit it. */
  upload(name = "", isDryRun = false): CommandUpload {
    const { records } = this.#options;
    const names = name === "" ? records.all.map((record) => record.name) : [name];
    const copies = Math.max(0, ...names.map((each) => this.#copiesFor(each)));
    return new CommandUpload(this.#claims, this.search, { copies, isDryRun });
  }

  /**
   * Creates the file transfer for rollout `id`, which this agent is leading. If this agent has the set, it keeps the
   * set until the rollout ends.
   */
  createDistribution(id: number, { name, version, files, keepFiles }: Settings): FileDistribution {
    const { cluster } = this.#options;
    const findSet = async () => {
      const set = files === "" ? undefined : await this.search.byId({ name, version, id: files }, "");
      if (set === undefined) return undefined;
      // With -keep-files, the leader is the origin of the uploaded files, but need not have the kept ones.
      const isListOnly = !this.#hasWhole(set);
      const isOrigin = !isListOnly || keepFiles;
      return { set, claim: isOrigin ? this.#claims.claim(set, "", { isOrigin, isListOnly }) : undefined };
    };
    return new FileDistribution(cluster, { id, name, from: cluster.self }, findSet);
  }

  /** Call this before accepting new files from a client. @throws {Error} if any host could fetch them. */
  checkPrivate(): void {
    if (!this.#isOpen || this.#options.support.allowsUnencrypted) return;
    throw new Error(
      "gossip encryption is not enforced, so any host that joins could read the files. Set encrypt_key on all " +
        "agents or, on a private network, set allow_unencrypted_files on this one",
    );
  }

  /**
   * Warns if gossip encryption is not enforced. Anyone who can start a rollout can run code through a handler that sets
   * `files`. Without encryption, that means every host on the network.
   */
  warnIfOpen(handlers: readonly EventHandler[]): void {
    if (!this.#isOpen || !handlers.some(({ files }) => files)) return;
    const effect = "any host that can reach this agent can read its files and send it files to run";
    this.#warn(`A handler sets 'files', but gossip encryption is not enforced: ${effect}. Set encrypt_key`);
  }

  /** The files for a run. A catch-up gets the copies that {@linkcode prepare} has made for it. */
  forRun(request: RunRequest): FetchAndCopyTask {
    const isRequested = ({ revision }: RetainedEntry) => isSameRevision(revision, request.revision);
    const [, awaited] = [...this.#awaited].find(([value]) => isRequested(value)) ?? [];
    return request.trigger === "catch-up" && !request.isForSecrets && awaited !== undefined
      ? awaited.files
      : this.#newFiles(request);
  }

  /** Call this when a run ends. A catch-up's files are kept for its next attempt if no handler has used them. */
  onRunEnded(files: FetchAndCopyTask): void {
    const [value] = [...this.#awaited].find(([, awaited]) => awaited.files === files) ?? [];
    if (value !== undefined && !files.isUsed && files.fault === "") return;
    this.#awaited.delete(value!);
    files.close();
  }

  /** Starts fetching a catch-up's files, if not already started. @returns undefined if no handler sets `files`. */
  prepare(value: RetainedEntry, handlers: readonly EventHandler[]): CatchUpPrefetcher | undefined {
    const { cluster: { clock }, onChanged } = this.#options;
    const count = handlers.filter(({ files }) => files).length;
    if (count === 0) return undefined;
    if (this.#awaited.has(value)) return this.#awaited.get(value);
    const subject = deploymentText(value.name, versionIn(value).version);
    const onFailure = (failure: string) =>
      this.#warn(`The catch-up to ${subject} is waiting for its files: ${failure}`);
    const files = this.#newFiles(catchUpWith(value));
    const awaited = new CatchUpPrefetcher(clock, files, count, { onChanged, onFailure });
    this.#awaited.set(value, awaited);
    return awaited;
  }

  /** True if a catch-up has been unable to get its files for a minute. */
  isOverdue(value: RetainedEntry): boolean {
    return this.#awaited.get(value)?.isOverdue ?? false;
  }

  /**
   * Associates a file set with the deployment at this revision, and so with any retained value at the same revision.
   */
  linkSet(name: string, revision: Revision, set: SentSet): void {
    this.#valueSets.add(name, revision, set);
    void this.#options.extras.save();
  }

  /**
   * Keeps the file set of a rollout that succeeded here without using it, for example because of `only_if`. If the
   * rollout is retained, other hosts may later need to fetch the set from this host.
   */
  keepSetOfSkippedRun({ name, revision, files = "" }: RunRequest): void {
    const set = this.#claims.claimed(files);
    if (set === undefined || this.#copiesFor(name) === 0) return;
    this.linkSet(name, revision!, set);
    this.#offers.keepUntilExpiry(set);
  }

  /**
   * Drops prefetched files that no catch-up needs any more, and updates which sets the store keeps. Call this whenever
   * the records, retained values or handlers change.
   * @param isDue returns true while a catch-up to the value is due or running.
   */
  review(isDue: (value: RetainedEntry) => boolean): void {
    for (const [value, awaited] of this.#awaited) {
      if (isDue(value)) continue;
      this.#awaited.delete(value);
      awaited.close();
    }
    if (this.sets === undefined) return;
    for (const { name, revision } of this.#options.retained.table.values) {
      const set = this.#setAt(name, revision);
      if (set !== undefined) this.#valueSets.add(name, revision, set);
    }
    this.#claims.review();
  }

  close(): void {
    this.#claims.close();
    this.#retention.close();
    this.#offers.close();
    for (const awaited of this.#awaited.values()) awaited.stop();
  }

  #newFiles(request: RunRequest): FetchAndCopyTask {
    const claim = async () => {
      let admitted = await this.#admit(request);
      // An event from before a restart is due before the agent has found the members that have its files.
      for (let tries = request.isRestored ? REJOIN_TRIES : 0; admitted === undefined && tries > 0; tries--) {
        await sleep(this.#options.cluster.clock, REJOIN_PAUSE_MS);
        admitted = await this.#admit(request);
      }
      return admitted && this.#claims.claimForRun(admitted, request.from, this.#copiesFor(request.name));
    };
    const flags = request.trigger === "catch-up" ? "-retain -file" : "-file";
    const advice = request.trigger === "rollout" && request.intent !== "rollback"
      ? "Roll out with -file, or start a host that has them"
      : `Start a host that has them, or roll out with ${flags}`;
    return new FetchAndCopyTask(this.#options.cluster.clock, claim, advice);
  }

  async #admit(request: RunRequest): Promise<Admitted | undefined> {
    const { cluster, records, handlersOf } = this.#options;
    const { name } = request;
    await this.#started;
    if (this.#keepsSets()) await this.#claims.open();
    return await admit({
      cluster,
      runs: records.markedRuns(name),
      search: this.search,
      secrets: this.secrets,
      retained: this.#retainedSet(name)?.id,
      needsSignature: handlersOf(name).some(({ signers }) => signers !== undefined),
      onRetainedSet: (set) => this.linkSet(name, request.revision!, set),
    }, request);
  }

  /** The set of the deployment with this revision, if this host knows it. */
  #setAt(name: string, revision: Revision | undefined): SentSet | undefined {
    const run = this.#options.records.of(name).runs.findLast((run) =>
      setOf(run) && isSameRevision(run.revision, revision)
    );
    return this.#valueSets.at(name, revision) ?? (run && setOf(run));
  }

  /** Answers {@linkcode FIND} with the file sets that this member knows. */
  #find({ name, version, id, revision }: FindRequest, agentVersion: string): FindReply {
    if (!separatesSecrets(agentVersion) && this.secrets.log.has(name)) return { sets: [] };
    const runs = this.#options.records.markedRuns(name);
    const uses = usesOf(runs).filter((use) => use.version === version);
    const match = id === undefined
      ? this.#setAt(name, revision)
      : uses.findLast(({ set }) => set.id === id)?.set ?? this.#claims.claimed(id);
    const running = runningWith(runs, version)?.recorded;
    const sets = firstOfEachSet(uses.toReversed()).filter(({ set }, index) =>
      index < KNOWN_MAX || this.#hasWhole(set)
    )
      .map(({ set, stamp, isTakenBack }) => ({
        set,
        stamp,
        isTakenBack,
        isWhole: isEmptySet(set) || this.#hasWhole(set),
        isRunning: running !== undefined && setOf(running)?.digest === set.digest,
        hasWorked: uses.some((use) => use.isOk && use.set.digest === set.digest),
        ...this.buildOf(name, set),
      }));
    return { ...match && { match }, sets: fitting(sets, KNOWN_BYTES_MAX) };
  }

  /** Answers {@linkcode CHANGES}. @returns an empty list if this host does not have both sets. */
  #changedNames(name: string, id: string): string[] {
    const uses = usesOf(this.#options.records.markedRuns(name));
    const present = uses.at(-1)?.set;
    if (present === undefined) return [];
    if (id === "") return present.files.map((file) => file.name);
    const wanted = uses.find(({ set }) => set.id === id)?.set;
    const [before, after] = [present, wanted].map((set) => set && this.sets?.listOf(set));
    return before && after ? changedNames(before, after) : [];
  }

  /** Origins still tell the content of a set that has been deleted. */
  #keyOf(set: SentSet, file: string): string | undefined {
    const list = this.sets?.listOf(set);
    return list
      ? contentKey(contentOf(list, file)!)
      : set.origins?.files.find(({ name }) => name === file)?.key;
  }

  #retainedSet(name: string): SentSet | undefined {
    const value = this.#options.retained.table.valueOf(name);
    return value && unlessEmpty(this.#setAt(name, value.revision));
  }

  /** True if the records or the retained values need a set. */
  #keepsSets(): boolean {
    return this.#retention.update().required.length > 0;
  }

  /** Opens the store if it may have something to keep or to delete. */
  async #start(): Promise<void> {
    const { support: { platform: { files }, directory }, records } = this.#options;
    void this.#removeAbandonedFiles();
    const hasDirectory = directory !== undefined && attempt(() => files.stat(directory)) !== undefined;
    if (hasDirectory || this.#keepsSets()) {
      await this.#claims.open().catch((error) =>
        this.#warn(`Cannot read the stored files: ${errorText(error)}`)
      );
    }
    this.#isReady = true;
    for (const { name } of [...records.all]) this.secrets.migrate(name);
  }

  async #removeAbandonedFiles(): Promise<void> {
    const { support, logger } = this.#options;
    for (const path of await support.platform.removeAbandonedFiles?.() ?? []) {
      logger.log(LogLevel.info, `agent: Deleted ${path}, which held files left behind by a killed agent`);
    }
  }

  /** True if other hosts can reach this agent without a key, or can read what it sends. */
  get #isOpen(): boolean {
    const { serf: { memberlist: { keyring } }, support: { transport } } = this.#options;
    return !(keyring?.verifyIncoming && keyring.verifyOutgoing) && !isLoopback(transport.bound.ip);
  }

  /** Each handler with `files` gets a copy of its own. */
  #copiesFor(name: string): number {
    return this.#options.handlersOf(name).filter(({ files }) => files).length;
  }

  #hasWhole(set: Pick<FileSet, "digest">): boolean {
    return this.sets?.hasWhole(set) ?? false;
  }

  #warn(text: string): void {
    this.#options.logger.log(LogLevel.warn, `agent: ${text}`);
  }
}
