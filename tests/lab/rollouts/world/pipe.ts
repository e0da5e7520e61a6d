/** Connections in memory, between a command and the agent on its host. */
import type { StreamConnection, StreamListener } from "../../../../lib/platform/platform.ts";

/** Calls `work` as soon as a process runs: at once, after its pause, or never. */
export type Wake = (work: () => void) => void;

/** What waits for one reader. It ends with null. */
class Mailbox<T> {
  readonly #items: (T | null)[] = [];
  #reader: ((item: T | null) => void) | undefined;

  constructor(readonly wake: Wake) {}

  put(item: T | null): void {
    this.#items.push(item);
    this.wake(() => this.#deliver());
  }

  take(): Promise<T | null> {
    return new Promise((resolve) => {
      this.#reader = resolve;
      this.#deliver();
    });
  }

  #deliver(): void {
    if (this.#reader === undefined || this.#items.length === 0) return;
    this.#reader(this.#items[0] === null ? null : this.#items.shift()!);
    this.#reader = undefined;
  }
}

class PipeEnd implements StreamConnection {
  readonly remote = "127.0.0.1:40000";
  readonly queuedBytes = 0;
  isClosed = false;

  constructor(readonly inbox: Mailbox<Uint8Array>, readonly outbox: Mailbox<Uint8Array>) {}

  read(): Promise<Uint8Array | null> {
    return this.inbox.take();
  }

  write(bytes: Uint8Array): number {
    if (!this.isClosed) this.outbox.put(bytes.slice());
    return 0;
  }

  drained(): Promise<void> {
    return Promise.resolve();
  }

  close(): void {
    this.isClosed = true;
    this.inbox.put(null);
    this.outbox.put(null);
  }

  released(): Promise<void> {
    return Promise.resolve();
  }
}

export class PipeListener implements StreamListener {
  isClosed = false;
  readonly #waiting: Mailbox<StreamConnection>;
  readonly #ends: PipeEnd[] = [];

  constructor(readonly port: number, readonly wake: Wake) {
    this.#waiting = new Mailbox(wake);
  }

  /** @returns the client's end. */
  connect(wakeClient: Wake): StreamConnection {
    const toServer = new Mailbox<Uint8Array>(this.wake);
    const toClient = new Mailbox<Uint8Array>(wakeClient);
    const end = new PipeEnd(toServer, toClient);
    this.#ends.push(end);
    this.#waiting.put(end);
    return new PipeEnd(toClient, toServer);
  }

  accept(): Promise<StreamConnection | null> {
    return this.#waiting.take();
  }

  close(): void {
    this.isClosed = true;
    this.#waiting.put(null);
  }

  /** Also closes the connections, as the system does when the process ends. */
  drop(): void {
    this.close();
    for (const end of this.#ends) end.close();
  }
}
