/** The cluster in which stories take place: simulated (world.ts), or of real agents (process_stage.ts). */
import type { Address } from "../../../lib/base/address.ts";
import type { ChangeKind, TruthChecker } from "./checker.ts";
import type { TruthRecord } from "./record.ts";

/** A member with a part in stories. */
export interface Actor {
  readonly name: string;
  /** The address at which it runs, or starts the next time. */
  address: Address;
  readonly running: boolean;
}

/** What disturbs members. Only a cut in both directions can have a group of more than one. */
export type Trouble =
  & { readonly durationMs: number }
  & (
    | { readonly kind: "cut"; readonly direction?: "to" | "from" }
    | { readonly kind: "pause" }
    | { readonly kind: "loss"; readonly ratio: number }
  );

export interface Stage {
  readonly nowMs: number;
  readonly record: TruthRecord;
  readonly checker: TruthChecker;
  readonly cluster: { readonly running: readonly Actor[]; node(index: number): Actor };

  later(delayMs: number, action: () => void): void;
  note(text: string, ...members: readonly Actor[]): void;
  /** An address that nobody has ever had. */
  freshAddress(): Address;

  /** Starts a member, which joins the others. */
  start(member: Actor, kind: ChangeKind): void;
  /** Starts a member that announces an address that nobody has. */
  startHidden(member: Actor): void;
  crash(member: Actor): void;
  /** Ends a member as SIGTERM does: in order, but without a leave. */
  terminate(member: Actor): void;
  /** Starts the leave of a member. Its process ends afterwards. */
  leave(member: Actor): void;
  /** An operator declares on another member that this one has left. */
  forceLeave(by: Actor, member: Actor): void;
  /** Starts another host with the name of `member`. @returns a function that ends the other host. */
  startTwin(member: Actor): () => void;
  /** Gives a member new tags: at once if it runs, and otherwise from its next start on. */
  retag(member: Actor): void;
  /** Disturbs the members of a group. @returns a function that must be called after `trouble.durationMs`. */
  disturb(group: readonly Actor[], trouble: Trouble): () => void;
}
