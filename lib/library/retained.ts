/** Retained events in the library. */
import { payloadOf } from "../deploy/model/entry.ts";
import type { CallOptions, Payload } from "./cluster.ts";
import { textOfPayload } from "./payload.ts";

/**
 * The newest payload that the cluster has retained for a name.
 *
 * @example
 * ```ts
 * import type { RetainedEvent } from "serf-agent";
 *
 * const describe = ({ name, text, from }: RetainedEvent) => `${name} is ${text}, says ${from}`;
 * ```
 */
export interface RetainedEvent {
  /** The name of the event. */
  readonly name: string;
  /** The bytes of its payload. */
  readonly payload: Payload;
  /** The payload as UTF-8. */
  readonly text: string;
  /** The member that has sent it. */
  readonly from: string;
  /** When that was, by the clock of that member, in milliseconds since the Unix epoch. */
  readonly atMs: number;
}

/**
 * What `Member` and `Client` can do with retained events. A `Client` needs an agent of version 1.3.0 or later.
 *
 * @example
 * ```ts
 * import { Member, type RetainingCluster } from "serf-agent";
 *
 * async function motd(cluster: RetainingCluster) {
 *   return (await cluster.retained()).find(({ name }) => name === "motd")?.text;
 * }
 *
 * const member = await Member.start({ name: "api-1", bind: "127.0.0.1:0" });
 * await member.retain("motd", "Maintenance at 22:00");
 * console.log(await motd(member));
 * member.close();
 * ```
 */
export interface RetainingCluster {
  /** Sends a coalescing event, and keeps it for members that come later. Resolves when another member has it. */
  retain(name: string, payload?: string | Uint8Array, options?: CallOptions): Promise<void>;
  /** The values that this member has now, by name. A new member gets them within about a second after its join. */
  retained(options?: CallOptions): Promise<readonly RetainedEvent[]>;
  /** Deletes a value in the whole cluster. @returns false if there is none. */
  deleteRetained(name: string, options?: CallOptions): Promise<boolean>;
}

/** @internal */
export function retainedEvent(
  value: Omit<RetainedEvent, "payload" | "text"> & { payload: string },
): RetainedEvent {
  const payload = payloadOf(value);
  return { ...value, payload, text: textOfPayload(payload) };
}
