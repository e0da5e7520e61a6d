/**
 * Tracks which deployment files this host needs. Code that needs a set of files registers a _claim_. The host then
 * downloads any missing files and keeps them on disk. Claims survive a restart.
 *
 * The download code (lib/transfer) is loaded on first use.
 */
import { errorText } from "../../base/error_text.ts";
import type { Clock } from "../../base/ports.ts";
import { listOf } from "../../base/schema.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { FileList } from "../../transfer/file_list.ts";
import { FILE_SET, type FileSet, isValidSet } from "../../transfer/file_set.ts";
import type { Claim, ClaimOptions, FileSets, KeptSets, Progress } from "../../transfer/file_sets.ts";
import type { ExtraFile } from "../../support/extra_file.ts";
import { waitAtMost } from "../../support/timing.ts";
import type { SecretUse } from "../model/sends.ts";
import { OFFER_MS } from "./calls.ts";
import type { Admitted } from "./set_admission.ts";
import { firstOfEachSet } from "./set_policy.ts";

const KEY = "files claimed";
/**
 * Timeout for fetching a file list, which is at most 1 MB. Long enough for a download to detect that no holder is
 * accepting connections.
 */
const LIST_MS = 30_000;
export const NOT_BEGUN: Progress = { presentBytes: 0, isWhole: false, idleMs: 0, failure: "" };

/** The owner of the claims. */
export interface SetOwner {
  /** Opens the store. @param kept returns the sets that it must not delete. */
  open(kept: () => KeptSets): Promise<FileSets>;
  /** The sets that the records and the retained values need. */
  needed(): KeptSets;
}

/** The files of one run. `progress` is that of the first set that is incomplete. */
export type RunClaim = Omit<Claim, "list"> & { readonly secrets: readonly SecretUse[] };

export class FileClaims {
  /** The store. It is undefined until {@linkcode open} has succeeded. */
  sets: FileSets | undefined = undefined;
  readonly #clock: Clock;
  readonly #extras: ExtraFile;
  readonly #owner: SetOwner;
  /** Maps each claim to a member that probably has its set. Bounded by the limits on runs and offers. */
  readonly #claims = new Map<Claim, string>();
  readonly #timer = new Timer(() => this.#forgetEarlier());
  /** The sets claimed by the previous process. Runs or leaders will soon claim them again and resume the transfers. */
  #earlier: readonly FileSet[];
  #opening: Promise<FileSets> | undefined = undefined;
  /** The digests last passed to `sets.keep`, used to skip the call if nothing changed. */
  #keptText: string | undefined = undefined;
  #isClosed = false;

  constructor(clock: Clock, extras: ExtraFile, owner: SetOwner) {
    this.#clock = clock;
    this.#extras = extras;
    this.#owner = owner;
    this.#earlier = extras.get(KEY, listOf(FILE_SET))?.filter(isValidSet) ?? [];
    if (this.#earlier.length > 0) clock.arm(this.#timer, OFFER_MS);
  }

  /** Loads lib/transfer and opens the store, once. After a failure, the next call tries again. */
  open(): Promise<FileSets> {
    this.#opening ??= this.#owner.open(() => this.#kept).then((sets) => {
      this.sets = sets;
      if (this.#isClosed) sets.close();
      this.review();
      return sets;
    }, (error) => {
      this.#opening = undefined;
      throw error;
    });
    return this.#opening;
  }

  /** Finds a claimed set by its ID. */
  claimed(id: string): FileSet | undefined {
    return [...this.#claims.keys()].find(({ set }) => set.id === id)?.set;
  }

  likelyHolders({ digest }: FileSet): string[] {
    const claims = [...this.#claims].filter(([{ set }, holder]) => set.digest === digest && holder !== "");
    return [...new Set(claims.map(([, holder]) => holder))];
  }

  /**
   * Returns a claim immediately, even if the store is not open yet.
   * @param holder a member that probably has the set, or "".
   */
  claim(set: FileSet, holder: string, options: Omit<ClaimOptions, "holder"> = {}): Claim {
    let inner = this.sets?.claim(set, { holder, ...options });
    let failure = "";
    const opened = async () => {
      const sets = await this.open();
      if (!this.#claims.has(claim)) throw new Error("the files are no longer needed");
      return inner ??= sets.claim(set, { holder, ...options });
    };
    const claim: Claim = {
      set,
      loaded: Promise.resolve().then(opened).then(
        ({ loaded }) => loaded,
        (error) => failure = errorText(error),
      ),
      get progress() {
        return inner?.progress ?? { ...NOT_BEGUN, failure };
      },
      copy: async (parts) => await (await opened()).copy(parts),
      list: async () => await (await opened()).list(),
      release: () => {
        this.#claims.delete(claim);
        // Review first, because a record may need the set by now. Otherwise, releasing the claim would delete the set.
        this.review();
        inner?.release();
      },
    };
    this.#claims.set(claim, holder);
    this.review();
    return claim;
  }

  /** @returns undefined after a timeout. @throws {Error} if the download fails. */
  async fetchList(set: FileSet, holder: string): Promise<FileList | undefined> {
    const claim = this.claim(set, holder, { isListOnly: true });
    let list: FileList | undefined;
    try {
      await waitAtMost(this.#clock, claim.list().then((fetched) => list = fetched), LIST_MS);
    } finally {
      claim.release();
    }
    return list;
  }

  /**
   * Claims a run's version and its secrets as one.
   * @param holder a member that probably has the version's set, or "".
   */
  claimForRun({ set, hidden, secrets }: Admitted, holder: string, copies: number): RunClaim {
    const names = set.files.map(({ name }) => name).filter((name) => !hidden.includes(name));
    const parts = [
      ...names.length > 0 ? [{ set, names, holder }] : [],
      ...secrets.flatMap((each) =>
        each.set ? { set: each.set, names: [each.file], holder: each.holder || holder } : []
      ),
    ];
    const claims = parts.map((part) => this.claim(part.set, part.holder, { copies }));
    const loaded = Promise.all(claims.map((claim) => claim.loaded));
    return {
      set,
      secrets: secrets.map(({ holder: _, ...use }) => use),
      loaded,
      get progress() {
        return claims.find(({ progress }) => !progress.isWhole)?.progress ?? { ...NOT_BEGUN, isWhole: true };
      },
      copy: async () => {
        await loaded;
        return await (claims[0]?.copy(parts) ?? (await this.open()).emptyCopy());
      },
      release: () => claims.forEach((claim) => claim.release()),
    };
  }

  /** Saves the claims, and tells the store which sets to keep. Call this whenever the needed sets may have changed. */
  review(): void {
    if (this.#isClosed) return;
    const claimed = firstOfEachSet([...this.#claims.keys(), ...this.#earlier.map((set) => ({ set }))]);
    this.#extras.set(KEY, claimed.length === 0 ? undefined : claimed.map(({ set }) => set));
    if (this.sets === undefined) return;
    const kept = this.#kept;
    const text = [kept.required, kept.spare].map((sets) => sets.map(({ digest }) => digest)).join("/");
    if (text !== this.#keptText) void this.sets.keep(kept);
    this.#keptText = text;
  }

  close(): void {
    this.#isClosed = true;
    this.#clock.disarm(this.#timer);
    this.sets?.close();
  }

  get #kept(): KeptSets {
    const { required, spare } = this.#owner.needed();
    return { required: [...required, ...this.#earlier], spare };
  }

  #forgetEarlier(): void {
    this.#earlier = [];
    this.review();
  }
}
