/** Tracks a client's event and query subscriptions, and restores them after each reconnect. */
import { errorText } from "../base/error_text.ts";
import type { Seq } from "../rpc/headers.ts";
import { CLIENT_CLOSED, type EventRecord, type RpcClient } from "../rpc/rpc_client.ts";

export interface RecordListener {
  onRecord(record: EventRecord, client: RpcClient): void;
  /**
   * Called when the agent reports lost events. Define this method to opt in to these reports. HashiCorp's agents
   * never report lost events.
   */
  onGap?(): void;
  /** Called if the agent rejects the subscription. */
  onRefused(reason: string): void;
}

export class AgentStreams {
  /**
   * The subscriptions, keyed by filter (such as `query:load`). No size limit is needed, because only the application
   * can add subscriptions.
   */
  readonly #wanted = new Map<string, RecordListener>();
  /** The current connection's active streams, keyed by filter. */
  readonly #open = new Map<string, Promise<Seq | undefined>>();

  /**
   * Subscribes to the events that match `filter`.
   * @param client the current connection, or undefined while disconnected.
   */
  add(filter: string, listener: RecordListener, client: RpcClient | undefined): void {
    this.#wanted.set(filter, listener);
    if (client !== undefined) this.#start(filter, listener, client);
  }

  remove(filter: string, client: RpcClient | undefined): void {
    this.#wanted.delete(filter);
    const started = this.#open.get(filter);
    this.#open.delete(filter);
    void started?.then((seq) => seq === undefined ? undefined : client?.stop(seq)).catch(() => {
      // Ignore the error. The connection was closed, so the stream has already stopped.
    });
  }

  onReconnected(client: RpcClient): void {
    this.#open.clear();
    for (const [filter, listener] of this.#wanted) this.#start(filter, listener, client);
  }

  #start(filter: string, listener: RecordListener, client: RpcClient): void {
    const onRecord = (record: EventRecord) =>
      record.get("Event") === "gap" ? listener.onGap?.() : listener.onRecord(record, client);
    const started = client.stream(filter, onRecord, {
      wantsGaps: listener.onGap !== undefined,
      wantsSenders: true,
      wantsRequests: true,
    });
    this.#open.set(
      filter,
      started.catch((error) => {
        if (errorText(error) !== CLIENT_CLOSED) listener.onRefused(errorText(error));
        return undefined;
      }),
    );
  }
}
