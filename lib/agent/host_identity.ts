/**
 * Tells whether the files of an agent come from the image of another host, by the node name and the machine id of the last
 * start. Both must differ: a renamed host keeps its id, and a new container on its old volume keeps its name.
 */
import { attempt } from "../base/attempt.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { objectOf, type Of, TEXT } from "../base/schema.ts";
import type { Files } from "../platform/platform.ts";
import type { EventJournal } from "../serf/event_log/position_file.ts";
import type { ExtraFile } from "../support/extra_file.ts";

const KEY = "host";
const IDENTITY = objectOf({ node: TEXT, machine: TEXT });
type Identity = Of<typeof IDENTITY>;

/** See machine-id(5). Before the first boot has ended, the file can be empty or have the word `uninitialized`. */
const MACHINE_ID = /^[0-9a-f]{32}$/m;

export class HostIdentity {
  /** True if this host is a new member, which is owed no old event and is not drained. */
  readonly isFromImage: boolean;
  readonly #extras: ExtraFile;
  readonly #files: Files;
  readonly #saved: Identity | undefined;
  /** Undefined on a host without a machine id. */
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

  /** Call it before the checks read their file. Serf discards the events. */
  async discardImageState(snapshotPath: string, logger: Logger): Promise<void> {
    if (!this.isFromImage) return;
    const cause = `${snapshotPath} comes from an image of the host '${
      this.#saved!.node
    }', so this host is a new member`;
    const effect = "It discards that host's drains, results of checks, and missed or waiting user events";
    logger.log(LogLevel.info, `agent: ${cause}. ${effect}, and keeps the records of deployments`);
    await this.#files.remove(`${snapshotPath}.checks`);
  }

  /** Until the positions of user events are those of this host, a start after a crash must recognize the image again. */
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
