/** The library's API for retained events, which the cluster stores for members that join later. */
import { payloadOf } from "../retained/entry.ts";
import type { CallOptions, Payload } from "./cluster.ts";
import { textOfPayload } from "./payload.ts";

/**
 * The latest payload that the cluster retains for an event name.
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
  /** The raw payload. */
  readonly payload: Payload;
  /** The payload, decoded as UTF-8. */
  readonly text: string;
  /** The sender's name. */
  readonly from: string;
  /** When the event was sent, according to the sender's clock, in milliseconds since the Unix epoch. */
  readonly atMs: number;
}

/**
 * The `Member` and `Client` methods for retained events. They don't work with HashiCorp's agent.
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
  /**
   * Sends an event and stores it for members that join later. Resolves once another member has received the event.
   *
   * Retained events are coalesced: if you send several with the same name, a receiver may see only the newest.
   */
  retain(name: string, payload?: string | Uint8Array, options?: CallOptions): Promise<void>;
  /** Lists the retained events, sorted by name. A new member receives them within about a second of joining. */
  retained(options?: CallOptions): Promise<readonly RetainedEvent[]>;
  /**
   * Deletes a retained event from the whole cluster.
   * @returns false if no event with this name is retained.
   */
  deleteRetained(name: string, options?: CallOptions): Promise<boolean>;
}

/** @internal */
export function retainedEvent(
  value: Omit<RetainedEvent, "payload" | "text"> & { payload: string },
): RetainedEvent {
  const payload = payloadOf(value);
  return { ...value, payload, text: textOfPayload(payload) };
}
