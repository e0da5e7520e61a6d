/** The interfaces through which the Serf layer uses the operating system and the agent. */
import type { CorePorts, RegexMatcher, Storage } from "../base/ports.ts";

/** The interfaces of {@linkcode CorePorts}, and those that only Serf needs. */
export interface SerfPorts extends CorePorts {
  /** Matches the regular expressions in the filters of queries. */
  readonly regex: RegexMatcher;
  /**
   * Saves the keys after each change of the keyring. If undefined, the keys are not saved.
   * @param done called once, during this call or later, when the keys are on the disk. The text of an error is sent to the
   *   member that requested the change.
   */
  readonly saveKeys?: ((keys: readonly Uint8Array[], done: (error?: Error) => void) => void) | undefined;
  /** The file that contains the snapshot. It is closed at shutdown. If undefined, there is no snapshot. */
  readonly storage?: Storage | undefined;
  /** The file beside the snapshot, for the positions of user events. It is closed at shutdown. */
  readonly eventStorage?: Storage | undefined;
  /** True if both files come from the image of another host. Then only the members in the snapshot count. */
  readonly isFromImage?: boolean | undefined;
  /** Called after Serf has lost the vote in a name conflict and has shut down. */
  readonly onSelfShutdown?: (() => void) | undefined;
}
