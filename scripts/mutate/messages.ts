/** The messages between test_process.ts and test_server.ts. Each is one line of JSON. */

/** Precedes each reply, because the tests print to the same stream. */
export const REPLY_MARK = "@@mutate ";

/** How often the code of each mutant ran, by the mutant's ID. */
export type Hits = Readonly<Record<string, number>>;

/** Imports a test file. While `mutant` is set, that mutant is switched on. */
export interface LoadRequest {
  readonly load: string;
  readonly mutant?: string | undefined;
}

export interface LoadReply {
  readonly titles: readonly string[];
  readonly hits: Hits;
}

/** Runs one test of a file that was loaded. */
export interface RunRequest {
  readonly file: string;
  readonly index: number;
  readonly mutant?: string | undefined;
  /** The mutant throws once it has run this often, which ends most infinite loops. */
  readonly hitsMax?: number;
}

export interface RunReply {
  readonly hasPassed: boolean;
  readonly cpuMs: number;
  /** Empty if a mutant was switched on. */
  readonly hits: Hits;
}
