/**
 * Detects whether this host was cloned from another host's disk image. The host counts as a clone if both the node name
 * and the machine ID changed since the last startup.
 *
 * A change to just one of the two values is not enough, because that can happen without cloning. Renaming a host
 * changes the name, and attaching a volume to a new container changes the ID.
 */
import { attempt } from "../base/attempt.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { objectOf, type Of, TEXT } from "../base/schema.ts";
import type { Files } from "../platform/platform.ts";
import type { EventJournal } from "../serf/event_log/position_file.ts";
import type { ExtraFile } from "../support/extra_file.ts";
import { CHECKS_SIGNATURE, hasSignature } from "../support/file_signature.ts";

const KEY = "host";
const IDENTITY = objectOf({ node: TEXT, machine: TEXT });
type Identity = Of<typeof IDENTITY>;

/**
 * Matches the ID in /etc/machine-id. Until the first boot completes, that file may be empty or contain `uninitialized`.
 * See machine-id(5).
 */
const MACHINE_ID = /^[0-9a-f]{32}$/m;

export class HostIdentity {
  /**
   * True if this host was cloned from a disk image. A clone starts as a new member, without the original host's record
   * of drained services and missed events.
   */
  readonly isFromImage: boolean;
  readonly #extras: ExtraFile;
  readonly #files: Files;
  readonly #saved: Identity | undefined;
  /** The current identity, or undefined if the host has no machine ID. */
  readonly #present: Identity | undefined;

  constructor(node: string, extras: ExtraFile, files: Files) {
    const machine = MACHINE_ID.exec(attempt(() => files.readText("/etc/machine-id")) ?? "")?.[0];
    const saved = extras.get(KEY, IDENTITY);
    this.#extras = extras;
    this.#files = files;
    this.#saved = saved;
    this.#present = machine === undefined ? undefined : { node, machine };
    this.isFromImage = saved !== undefined && machine !== undefined && saved.machine !== machine &&
      saved.node !== node;
  }

  /**
   * Deletes the health check state inherited from an image. Call this before the checks load their state file.
   * Inherited events are discarded separately, by Serf.
   */
  async discardImageState(snapshotPath: string, logger: Logger): Promise<void> {
    if (!this.isFromImage) return;
    const cause = `${snapshotPath} comes from an image of the host '${
      this.#saved!.node
    }', so this host is a new member`;
    const effect = "Discarding that host's drains, check results, and missed or pending user events";
    logger.log(LogLevel.info, `agent: ${cause}. ${effect}, but keeping its deployment records`);
    const path = `${snapshotPath}.checks`;
    const content = new TextEncoder().encode(attempt(() => this.#files.readText(path)) ?? "");
    if (hasSignature(content, CHECKS_SIGNATURE)) await this.#files.remove(path);
  }

  /**
   * Saves this host's node name and machine ID, so that the next startup doesn't treat the host as a clone.
   * @param positions the journal of received user events. A clone flushes this journal before saving its identity.
   *   Otherwise, after a crash, the clone could mistake the original host's journal for its own.
   */
  save(positions: Pick<EventJournal, "sync"> | undefined): void {
    const save = (error?: Error) => {
      if (error !== undefined) return;
      this.#extras.set(KEY, this.#present);
      if (this.isFromImage) void this.#extras.save();
    };
    if (this.isFromImage && positions !== undefined) positions.sync(save);
    else save();
  }
}
