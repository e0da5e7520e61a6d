/** Changes the wall clock of one process while the process runs. Its monotonic clock does not change. */
import { existing, isStatic, OURS } from "../lab/binaries.ts";

/** A library from Debian's package libfaketime. It replaces the clock functions of the C library. */
const LIBRARY = "libfaketimeMT.so.1";
const ARCHITECTURES = ["x86_64-linux-gnu", "aarch64-linux-gnu"];
const FOUND = ARCHITECTURES.map((name) => `/usr/lib/${name}/faketime/${LIBRARY}`).find(existing);

/** Options for a test or step that needs {@linkcode FakeTime}. If it must be skipped, its name says why. */
export function needingFakeTime(name: string): { name: string; ignore: boolean } {
  const skip = (reason: string) => ({ name: `${name} (skipped: ${reason})`, ignore: true });
  if (FOUND === undefined) return skip("this host lacks libfaketime");
  if (OURS !== undefined && isStatic(OURS)) return skip("a static executable cannot load libfaketime");
  return { name, ignore: false };
}

export class FakeTime {
  /** The environment variables with which the process must be started. */
  readonly env: Readonly<Record<string, string>>;

  /** Creates `file`. libfaketime reads the time from it. */
  constructor(readonly file: string) {
    this.env = {
      LD_PRELOAD: FOUND!,
      FAKETIME_TIMESTAMP_FILE: file,
      FAKETIME_NO_CACHE: "1",
      FAKETIME_DONT_FAKE_MONOTONIC: "1",
    };
    this.setOffset(0);
  }

  /** Sets how far the wall clock is ahead of the true time. */
  setOffset(seconds: number): void {
    const next = `${this.file}.next`;
    Deno.writeTextFileSync(next, `${seconds < 0 ? "" : "+"}${seconds}\n`);
    // The rename is atomic, so libfaketime never reads a partial file.
    Deno.renameSync(next, this.file);
  }

  /** Removes the files that libfaketime leaves behind when its process is killed. */
  forget(pid: number): void {
    for (const name of ["faketime_shm_", "sem.faketime_sem_"]) {
      try {
        Deno.removeSync(`/dev/shm/${name}${pid}`);
      } catch (error) {
        if (!(error instanceof Deno.errors.NotFound)) throw error;
      }
    }
  }
}
