/**
 * Keeps the deployment files that may be needed later, either for a rollback or to let a host catch up. If a handler is
 * removed from the configuration, that handler's files are deleted after a grace period.
 */
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { NUMBER } from "../../base/schema.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { FileSet } from "../../transfer/file_set.ts";
import type { KeptSets } from "../../transfer/file_sets.ts";
import type { ExtraFile } from "../../support/extra_file.ts";
import type { Records } from "../records/records.ts";
import type { RetainedValues } from "../../retained/retained_values.ts";
import { SAVED_PREFIX } from "../secrets/local_secrets.ts";
import { isEmptySet } from "./empty_set.ts";
import { keptSets, requiredSets, type SetUse, usesOf } from "./set_policy.ts";

/** For each event name, this key stores when the host noticed that no handler uses its files. */
const PREFIX = "files unused ";
/** The grace period for a removed handler's files, in case the removal was a mistake. */
const UNUSED_DAYS = 7;
const UNUSED_MS = UNUSED_DAYS * 24 * 3_600_000;
/** How often to recheck the expiry time, because the wall clock can jump. */
const REVIEW_MS = 3_600_000;

export interface RetentionHost {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly extras: ExtraFile;
  readonly records: Records;
  readonly retained: RetainedValues;
  readonly versionsKept: number;
  /** The file set of an event's retained value, if this host knows it. */
  retainedSet(name: string): FileSet | undefined;
  /** See `LocalSecrets.keptSets`. */
  secretSets(name: string, versions: readonly FileSet[]): KeptSets;
  buildOf(name: string, set: FileSet): string | undefined;
  takesFiles(name: string): boolean;
  /** Called periodically while any set is in its grace period. */
  review(): void;
}

export class SetRetention {
  readonly #host: RetentionHost;
  readonly #timer = new Timer(() => this.#host.review());

  constructor(host: RetentionHost) {
    this.#host = host;
  }

  /**
   * Returns the sets that retained values and rollbacks may need. Also starts the grace period for removed handlers.
   */
  update(): KeptSets {
    const { records, retained, extras, versionsKept } = this.#host;
    const names = new Set([...retained.table.values, ...records.all].map(({ name }) => name));
    const required: FileSet[] = [];
    const spare: SetUse[] = [];
    const spareSecrets: FileSet[] = [];
    for (const name of names) {
      const uses = usesOf(records.markedRuns(name));
      const retainedSet = this.#host.retainedSet(name);
      const versions = keptSets(uses, versionsKept, (set) => this.#host.buildOf(name, set));
      const secrets = this.#host.secretSets(name, versions);
      const needed = [...requiredSets(uses), ...retainedSet ? [retainedSet] : [], ...secrets.required];
      if (needed.length === 0 || this.#hasExpired(name, uses)) continue;
      required.push(...needed);
      spare.push(...versions.map(({ digest }) => uses.findLast(({ set }) => set.digest === digest)!));
      spareSecrets.push(...secrets.spare);
    }
    for (const prefix of [PREFIX, SAVED_PREFIX]) {
      for (const key of extras.keys(prefix)) {
        if (!names.has(key.slice(prefix.length))) extras.set(key, undefined);
      }
    }
    const stored = (sets: readonly FileSet[]) => sets.filter((set) => !isEmptySet(set));
    const oldest = spare.sort((a, b) => a.stamp - b.stamp).map(({ set }) => set);
    return { required: stored(required), spare: stored([...oldest, ...spareSecrets]) };
  }

  close(): void {
    this.#host.clock.disarm(this.#timer);
  }

  #hasExpired(name: string, uses: readonly SetUse[]): boolean {
    const { clock, extras, records, retained } = this.#host;
    if (this.#host.takesFiles(name)) {
      extras.set(PREFIX + name, undefined);
      return false;
    }
    const entry = retained.table.get(name);
    const lastRunMs = records.of(name).runs.at(-1)?.atMs ?? 0;
    // Deleting the retained value expires the files only if the deletion came after the last rollout.
    if (
      entry?.isDeleted && (entry.atMs >= lastRunMs || uses.every(({ stamp }) => stamp < entry.revision.stamp))
    ) return true;
    // A host may boot with its clock set to 1970, but the handler cannot have been removed before its last run.
    const sinceMs = Math.max(this.#unusedSinceMs(name), lastRunMs);
    const leftMs = sinceMs + UNUSED_MS - clock.wallMs();
    if (leftMs > 0) clock.arm(this.#timer, REVIEW_MS);
    return leftMs <= 0;
  }

  #unusedSinceMs(name: string): number {
    const { clock, extras, logger } = this.#host;
    const saved = extras.get(PREFIX + name, NUMBER);
    if (saved !== undefined) return saved;
    const nowMs = Math.round(clock.wallMs());
    extras.set(PREFIX + name, nowMs);
    logger.log(
      LogLevel.warn,
      `agent: No handler uses the files of '${name}' any more. They will be deleted in ${UNUSED_DAYS} days unless you restore the handler`,
    );
    return nowMs;
  }
}
