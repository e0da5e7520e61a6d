/**
 * Prepares the files for a deployment on this host: determines which files are needed, waits for them to download, and
 * makes a private copy for each handler.
 */
import { NO_FILE_SOURCE } from "../../base/recognized_texts.ts";
import { errorText } from "../../base/error_text.ts";
import type { Clock } from "../../base/ports.ts";
import { filesText } from "../../transfer/file_set.ts";
import type { PrivateCopy } from "../../transfer/private_copy.ts";
import { waitAtMost } from "../../support/timing.ts";
import type { RecordedFiles } from "../records/record.ts";
import type { RunClaim } from "./file_claims.ts";
import { STALL_MS } from "./calls.ts";
import { isEmptySet, unlessEmpty } from "./empty_set.ts";
import { RefusedFiles } from "./set_admission.ts";

const POLL_MS = 1_000;
/** If no piece arrives for this long, users are told that the transfer has stalled. */
const QUIET_MS = 10_000;

export class FetchAndCopyTask {
  /** True once a handler has taken a copy. */
  isUsed = false;
  /** True if the last attempt failed because this host refuses the files. */
  isRefused = false;
  readonly #clock: Clock;
  readonly #claimSet: () => Promise<RunClaim | undefined>;
  readonly #advice: string;
  readonly #unused: PrivateCopy[] = [];
  readonly #used: PrivateCopy[] = [];
  readonly #closed = Promise.withResolvers<void>();
  #claim: RunClaim | undefined = undefined;
  /** The copy operation in progress. Resolves to an error message, or "" on success. */
  #copying: Promise<string> | undefined = undefined;
  #failure = "";
  #isClosed = false;

  /**
   * @param claimSet finds and claims the file set. Returns undefined if no member currently has the set.
   * @param advice tells the user what to do if the files don't arrive.
   */
  constructor(clock: Clock, claimSet: () => Promise<RunClaim | undefined>, advice: string) {
    this.#clock = clock;
    this.#claimSet = claimSet;
    this.#advice = advice;
  }

  /** Why the files are not arriving, or "" if nothing is wrong. */
  get fault(): string {
    const claim = this.#claim;
    if (claim === undefined || this.#copying === undefined) return this.#failure;
    const { idleMs, presentBytes } = claim.progress;
    if (idleMs >= QUIET_MS) return this.#lostText(claim);
    // If pieces have arrived, the new attempt is making progress, so stop showing the earlier failure.
    return presentBytes > 0 ? "" : this.#failure;
  }

  /** What the run's record says about its files. Empty until they are found. */
  get recorded(): RecordedFiles {
    const { set, secrets = [] } = this.#claim ?? {};
    const files = unlessEmpty(set);
    return { ...files && { files }, ...secrets.length > 0 && { secrets } };
  }

  get hasCopy(): boolean {
    return this.#unused.length > 0;
  }

  /**
   * Waits until `count` unused copies exist. After a failure, call it again to resume.
   * @returns the failure, or "".
   */
  async prepare(count: number): Promise<string> {
    while (this.#unused.length < count) {
      if (this.#isClosed) return "the run has ended";
      this.#copying ??= this.#copy().finally(() => this.#copying = undefined);
      let failure: string | undefined;
      const ended = this.#copying.then((result) => failure = result);
      await waitAtMost(this.#clock, Promise.race([ended, this.#closed.promise]), POLL_MS);
      if (failure) return this.#failure = failure;
      if (this.#claim !== undefined && this.#claim.progress.idleMs >= STALL_MS) {
        return this.#lostText(this.#claim);
      }
    }
    return this.#failure = "";
  }

  /** Takes a copy for one handler, and returns its directory. An unused copy must be available. */
  take(): string {
    const copy = this.#unused.pop()!;
    this.#used.push(copy);
    this.isUsed = true;
    return copy.path;
  }

  /** Deletes the copies. Idempotent. */
  close(): void {
    this.#isClosed = true;
    this.#closed.resolve();
    this.#claim?.release();
    for (const copy of [...this.#unused.splice(0), ...this.#used.splice(0)]) void copy.remove();
  }

  async #copy(): Promise<string> {
    this.isRefused = false;
    try {
      this.#claim ??= await this.#claimSet();
      if (this.#claim === undefined) {
        return `${NO_FILE_SOURCE} has the files of this version. ${this.#advice}`;
      }
      if (!this.#isClosed) this.#unused.push(await this.#claim.copy());
      return "";
    } catch (error) {
      this.isRefused = error instanceof RefusedFiles;
      return errorText(error);
    } finally {
      if (this.#isClosed) this.close();
    }
  }

  #lostText({ set, progress: { holderError } }: RunClaim): string {
    const what = isEmptySet(set) ? "its secrets" : filesText(set);
    if (holderError !== undefined) {
      return `it cannot fetch ${what} from ${holderError}. Check that agent and its network connection`;
    }
    return `${NO_FILE_SOURCE} has sent the missing pieces of ${what}. ${this.#advice}`;
  }
}
