/** A disk for the files of rollouts that can be slow, so that other things can happen while files travel. */
import type { FileDisk, FileInput } from "../../../../lib/platform/platform.ts";
import { MemoryFilePorts } from "../../transfer/memory_disk.ts";
import type { Stage } from "./stage.ts";

export class SlowFilePorts extends MemoryFilePorts {
  /** The speed at which it writes a piece. */
  bytesPerSecond = Infinity;
  readonly #stage: Stage;

  constructor(stage: Stage, onOpened: (path: string) => void) {
    super(onOpened);
    this.#stage = stage;
  }

  /** The names in a directory that a handler gets. */
  namesIn(path: string): string[] {
    return [...this.disk.filesIn(path).keys()];
  }

  removeCopy(path: string): void {
    this.disk.files.delete(path.slice(this.disk.path.length + 1));
  }

  /** An agent reads a handler's copy to check its signature. */
  override openInput(path: string): Promise<FileInput> {
    const copy = this.disk.files.get(path.slice(this.disk.path.length + 1));
    if (copy !== undefined) this.inputs.set(path, copy);
    return super.openInput(path);
  }

  override openDisk(path: string | undefined): FileDisk {
    const disk = super.openDisk(path);
    const write: FileDisk["write"] = async (name, bytes) => {
      const delayMs = 1_000 * bytes.length / this.bytesPerSecond;
      if (delayMs > 0) await new Promise<void>((resolve) => this.#stage.after(delayMs, resolve));
      return disk.write(name, bytes);
    };
    return { ...disk, write };
  }
}
