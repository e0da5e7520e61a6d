/** Keeps this member's part of the secrets: stores the sends, answers other members, and knows which copies to keep. */
import { ENV_FILE } from "../../app_contract/file_names.ts";
import { firstOfEach } from "../../base/collections.ts";
import { listOf, toStored } from "../../base/schema.ts";
import type { Tags } from "../../checks/check_spec.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import { fitting } from "../../peers/peer_calls.ts";
import { isValidName } from "../../retained/entry.ts";
import type { ExtraFile } from "../../support/extra_file.ts";
import { FILES_MAX, type FileSet, isFileName } from "../../transfer/file_set.ts";
import type { SentSet } from "../model/origins.ts";
import { isRollbackOutcome, revisionOfOutcome } from "../model/release_outcome.ts";
import {
  byRank,
  DROPPED,
  hashesIn,
  isByName,
  SECRET_USE,
  type SecretUse,
  type Send,
  shortHash,
} from "../model/sends.ts";
import { distinct, identityOf } from "../model/version_identity.ts";
import type { Cluster } from "../peers/cluster.ts";
import type { MarkedRun } from "../records/marked_runs.ts";
import type { NameRecord } from "../records/record.ts";
import type { Records } from "../records/records.ts";
import {
  type HostSecrets,
  LIST_SENDS,
  RECORD_SENDS,
  SENDS_BYTES_MAX,
  type SendsReply,
  type SendsRequest,
} from "./calls.ts";
import { digestOf, Inquiry } from "./inquiry.ts";
import { hasFile, migrateRuns, type OldRun, runsToMigrate, sendsOfSet } from "./migration.ts";
import { SendLog } from "./send_log.ts";

/** With the sends, the runs and the copies must fit in one reply. */
const LIST_BYTES_MAX = 10_000;
const FILE_NAMES_MAX = 64;
export const SAVED_PREFIX = "secrets of ";
const SAVED = listOf(SECRET_USE);

/** The stored files, as far as secrets need them. */
export interface SecretStore {
  /** False while the sets of earlier runs are being read. */
  isReady(): boolean;
  hasWhole(set: FileSet): boolean;
  /** Undefined if the set's content is no longer known. */
  keyOf(set: SentSet, file: string): string | undefined;
  /** The retained value's set, if this host knows it, and the value's stamp. */
  retained(name: string): { readonly set: SentSet; readonly stamp: number } | undefined;
}

export interface LocalSecretsOptions {
  readonly cluster: Cluster;
  readonly extras: ExtraFile;
  readonly records: Records;
  readonly store: SecretStore;
  /** The handlers that match a rollout of this event. */
  handlersOf(name: string): readonly EventHandler[];
  /** The tags of all configured health checks. */
  checkTags(): Tags;
}

export class LocalSecrets {
  readonly log: SendLog;
  readonly #options: LocalSecretsOptions;

  constructor(options: LocalSecretsOptions) {
    const { cluster: { calls, order }, extras, records } = options;
    const usedBy = (name: string) =>
      new Set(records.of(name).runs.flatMap(({ secrets = [] }) => secrets.map(({ send }) => send)));
    this.#options = options;
    this.log = new SendLog(extras, usedBy);
    calls.serve(LIST_SENDS, (request) => this.#list(request));
    calls.serve(RECORD_SENDS, ({ name, sends }) => {
      if (!isValidName(name)) return {};
      for (const { stamp } of sends) order.observeStamp(name, stamp);
      this.log.add(name, sends, true);
      void extras.save();
      return {};
    });
  }

  inquiry(name: string): Inquiry {
    return new Inquiry(this.#options.cluster, this.log, name);
  }

  /** The names that this host treats as secrets. */
  filesOf(name: string): Set<string> {
    return new Set([ENV_FILE, ...this.listedBy(name) ?? [], ...this.log.of(name).map(({ file }) => file)]);
  }

  /** Undefined if no handler has the `secrets` key. */
  listedBy(name: string): string[] | undefined {
    const lists = this.#options.handlersOf(name).flatMap(({ secrets }) => secrets ? [secrets] : []);
    return lists.length === 0 ? undefined : [...new Set(lists.flat())];
  }

  /** The sends that these members need in order to choose their secrets, oldest first. */
  sendsFor(name: string, members: readonly string[]): Send[] {
    const all = this.log.of(name).sort(byRank);
    const asked = new Set(members.map(shortHash));
    // One send to another host shows that the event has this secret, even if nobody sent it to the asked ones.
    const samples = new Map(all.filter(isStandingByName).map((send) => [send.file, send]));
    return all.filter((send) =>
      !isByName(send.to) || samples.get(send.file) === send ||
      hashesIn(send.to).some((hash) => asked.has(hash))
    );
  }

  /**
   * The sets with this host's secrets. Those of the last run and the last success are required. The others let a
   * rollback return to a kept version, or undo the last rotation.
   */
  keptSets(name: string, versions: readonly FileSet[]): { required: FileSet[]; spare: FileSet[] } {
    const runs = this.#options.records.markedRuns(name);
    const successes = runs.filter(({ state }) => state === "ok");
    const setsOf = (run: MarkedRun | undefined) =>
      run?.recorded.secrets?.flatMap(({ set }) => set ?? []) ?? [];
    const keyOf = (run: MarkedRun | undefined) => setsOf(run).map(({ digest }) => digest).join();
    const index = successes.findLastIndex((run) => keyOf(run) !== keyOf(successes.at(-1)));
    const since = successes.slice(index + 1);
    // Older copies may have been revoked, so they stay only while a rollback can return to them.
    const canUndo = since[0]?.intent !== "rollback" &&
      distinct(since.map(identityOf)).length === 1;
    const ofVersions = versions.map(({ id }) => successes.findLast(({ files }) => files === id));
    return {
      required: [
        ...[runs.at(-1), successes.at(-1)].flatMap(setsOf),
        ...this.#saved(name).flatMap(({ set }) => set ?? []),
      ],
      spare: [...canUndo ? [successes[index]] : [], ...ofVersions].flatMap(setsOf),
    };
  }

  /** Saves the secrets that last worked apart from the record, which a restore from a backup may leave out. */
  onRecord({ name, runs }: NameRecord): void {
    const success = runs.findLast(({ state }) => state === "ok");
    if (success) this.#options.extras.set(SAVED_PREFIX + name, toStored(SAVED, success.secrets));
  }

  /**
   * Turns the secrets in this host's stored sets into sends. Does nothing for the runs that already have them.
   * @param more the names that other hosts treat as secrets.
   */
  migrate(name: string, more: readonly string[] = []): void {
    const { records, store, cluster } = this.#options;
    if (!store.isReady()) return;
    if (!records.of(name).runs.some(({ files }) => files)) return this.#migrateRetained(name);
    for (const file of new Set([...this.filesOf(name), ...more])) {
      const runs = runsToMigrate(records.markedRuns(name), file, this.log.of(name));
      if (runs.length === 0) continue;
      const self = cluster.roster.localMember().name;
      const { sends, uses } = migrateRuns(self, file, runs.map((run) => this.#oldRun(name, run, file)));
      this.log.add(name, sends);
      runs.forEach(({ recorded }, index) =>
        records.put(records.of(name), { ...recorded, secrets: [...recorded.secrets ?? [], uses[index]!] })
      );
    }
  }

  /** A restore from a backup may leave out the records. */
  #migrateRetained(name: string): void {
    const { store } = this.#options;
    const { set, stamp = 0 } = store.retained(name) ?? {};
    if (set === undefined || !store.hasWhole(set)) return;
    for (const file of this.filesOf(name).values().filter((file) => hasFile(set, file))) {
      this.log.add(
        name,
        sendsOfSet(file, { set, key: store.keyOf(set, file)!, stamp, retainedStamp: stamp }),
      );
    }
  }

  /** What {@linkcode onRecord} saved. A backup from before 3.0.0 has the secrets in the retained set instead. */
  #saved(name: string): readonly SecretUse[] {
    const { extras, store } = this.#options;
    const set = store.retained(name)?.set;
    return extras.get(SAVED_PREFIX + name, SAVED) ??
      [...this.filesOf(name)].filter((file) => set && hasFile(set, file))
        .map((file) => ({ file, key: store.keyOf(set!, file) ?? DROPPED, send: "", set: set! }));
  }

  #oldRun(name: string, { recorded, revision, intent, state, by, from }: MarkedRun, file: string): OldRun {
    const { records, store } = this.#options;
    const set = recorded.files!;
    const stamp = revision?.stamp ?? 0;
    const { releases, outcomes } = records.releases.of(name);
    const release = intent === "release"
      ? releases.findLast((each) => each.revision.stamp <= stamp)
      : undefined;
    const rollback = outcomes.findLast((outcome) =>
      intent === "rollback" && isRollbackOutcome(outcome) && revisionOfOutcome(outcome).stamp <= stamp
    );
    return {
      set,
      key: hasFile(set, file) ? store.keyOf(set, file) ?? `unknown-${set.id}` : DROPPED,
      stamp,
      currentStamp: recorded.currentAt?.stamp ?? stamp,
      isOk: state === "ok",
      retainedStamp: store.retained(name)?.set.id === set.id ? store.retained(name)!.stamp : undefined,
      rolledBack: rollback && { ...rollback.hosts && { nodes: rollback.hosts } },
      isForAll: recorded.way === "event" ||
        release?.files === set.id && !release.isSelection && !release.isMixed &&
          !outcomes.some((each) =>
            each.kind === "failed" && revisionOfOutcome(each).stamp === release.revision.stamp
          ),
      sender: { by, from, atMs: recorded.atMs },
    };
  }

  /** Answers {@linkcode LIST_SENDS}. */
  #list({ name, about, files, digest, offset }: SendsRequest): SendsReply {
    const { cluster, store, handlersOf } = this.#options;
    if (!store.isReady()) return { state: "starting", sends: [], isCut: false };
    this.migrate(name, files.filter(isFileName).slice(0, FILES_MAX));
    const hasGroups = digestOf(this.log.of(name)) === digest;
    const wanted = this.sendsFor(name, [cluster.self, ...about]).filter(({ to }) =>
      !hasGroups || isByName(to)
    )
      .slice(Math.max(0, offset));
    const sends = fitting(wanted, SENDS_BYTES_MAX);
    const isHost = offset === 0 && handlersOf(name).some(({ files }) => files);
    return {
      state: "ready",
      ...isHost && { host: this.#describe(name) },
      sends,
      isCut: sends.length < wanted.length,
    };
  }

  #describe(name: string): HostSecrets {
    const { cluster, records, store, checkTags } = this.#options;
    const marked = records.markedRuns(name).toReversed();
    const isWhole = ({ set }: SecretUse) => set !== undefined && store.hasWhole(set);
    // Without a record, nothing shows that these worked here. They count only if they were sent to this host.
    const restored = marked.length > 0 ? [] : this.#saved(name).filter(isWhole);
    const used = [
      ...marked.map(({ version = "", files = "", revision, state, recorded: { secrets = [] } }) => (
        { version, files, stamp: revision?.stamp ?? 0, isOk: state === "ok", secrets }
      )),
      ...restored.length > 0 ? [{ version: "", files: "", stamp: 0, isOk: false, secrets: restored }] : [],
    ];
    const runs = used.map((run) => ({ ...run, secrets: run.secrets.map(({ set: _, ...use }) => use) }));
    const copies = used.flatMap(({ secrets }) => secrets.filter(isWhole))
      .map(({ file, key, set }) => ({ file, key, set: set! }));
    const names = marked.flatMap(({ recorded }) => recorded.files?.files.map((file) => file.name) ?? []);
    const listed = this.listedBy(name);
    return {
      tags: Object.fromEntries([...cluster.roster.localMember().tags, ...checkTags()]),
      ...listed && { listed },
      fileNames: [...new Set(names)].slice(0, FILE_NAMES_MAX),
      runs: fitting(firstOfEach(runs, (run) => JSON.stringify({ ...run, stamp: 0 })), LIST_BYTES_MAX)
        .reverse(),
      copies: fitting(firstOfEach(copies, ({ file, key }) => `${file}/${key}`), LIST_BYTES_MAX),
    };
  }
}

function isStandingByName({ to, key, undone }: Send): boolean {
  return isByName(to) && key !== DROPPED && undone.length === 0;
}
