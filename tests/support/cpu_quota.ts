/** Limits the CPU time of several processes together, with a control group of version 1 or 2. */

const ROOT = "/sys/fs/cgroup";
/**
 * The period of the quota: the longest that the kernel allows. Processes that have used up the quota stop until the
 * next period. The tests need long stops.
 */
const PERIOD_US = 1_000_000;

export class CpuQuota {
  readonly #directory: string;
  readonly #parent: string;
  readonly #isUnified: boolean;

  /** Creates a control group without processes. @param name must be unused. */
  constructor(name: string) {
    this.#isUnified = existsSync(`${ROOT}/cgroup.controllers`);
    this.#parent = this.#isUnified ? ROOT : `${ROOT}/cpu`;
    this.#directory = `${this.#parent}/${name}`;
    if (this.#isUnified) Deno.writeTextFileSync(`${ROOT}/cgroup.subtree_control`, "+cpu");
    Deno.mkdirSync(this.#directory);
  }

  /** Limits the CPU time of the group. @param ratio the share of one processor for all processes together. */
  limit(ratio: number): void {
    const quotaUs = Math.round(ratio * PERIOD_US);
    if (this.#isUnified) this.#write("cpu.max", `${quotaUs} ${PERIOD_US}`);
    else {
      this.#write("cpu.cfs_period_us", String(PERIOD_US));
      this.#write("cpu.cfs_quota_us", String(quotaUs));
    }
  }

  /** Adds a process with all its threads to the group. */
  add(pid: number): void {
    this.#write("cgroup.procs", String(pid));
  }

  /**
   * Counts the periods of the quota. `all` is the number of periods in which a process of the group was ready to run.
   * In `throttled` of them, the group used up its quota and had to wait.
   */
  periods(): { all: number; throttled: number } {
    const text = Deno.readTextFileSync(`${this.#directory}/cpu.stat`);
    const field = (name: string) => Number(new RegExp(`^${name} (\\d+)$`, "m").exec(text)![1]);
    return { all: field("nr_periods"), throttled: field("nr_throttled") };
  }

  /** Moves the processes back to the parent group, and removes the group. */
  [Symbol.dispose](): void {
    for (const pid of Deno.readTextFileSync(`${this.#directory}/cgroup.procs`).split("\n")) {
      if (pid !== "") Deno.writeTextFileSync(`${this.#parent}/cgroup.procs`, pid);
    }
    Deno.removeSync(this.#directory);
  }

  #write(file: string, text: string): void {
    Deno.writeTextFileSync(`${this.#directory}/${file}`, text);
  }
}

function existsSync(path: string): boolean {
  try {
    Deno.statSync(path);
    return true;
  } catch {
    return false;
  }
}
