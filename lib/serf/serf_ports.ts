/** The Serf layer's interfaces to the operating system and the agent. */
import type { CorePorts, RegexMatcher, Storage } from "../base/ports.ts";

/** Extends {@linkcode CorePorts} with the interfaces that only Serf needs. */
export interface SerfPorts extends CorePorts {
  /** Evaluates the regular expressions in query filters. */
  readonly regex: RegexMatcher;
  /**
   * Saves the keys whenever the keyring changes. If undefined, keys are not saved.
   * @param done called once the keys are on disk, possibly synchronously. On failure, the error message is sent to the
   *   member that requested the change.
   * @param isRetry true if the keys have not changed since a write that failed.
   */
  readonly saveKeys?:
    | ((keys: readonly Uint8Array[], done: (error?: Error) => void, isRetry: boolean) => void)
    | undefined;
  /** The snapshot file, which is closed on shutdown. If undefined, no snapshot is kept. */
  readonly storage?: Storage | undefined;
  /**
   * The file that records which user events were delivered. It is stored next to the snapshot, and closed on shutdown.
   */
  readonly eventStorage?: Storage | undefined;
  /**
   * True if the snapshot and event files were copied from another host as part of a machine image. In that case, only
   * the member list in the snapshot is used.
   */
  readonly isFromImage?: boolean | undefined;
  /** Called after this node shuts itself down because it lost a name conflict vote. */
  readonly onSelfShutdown?: (() => void) | undefined;
}
