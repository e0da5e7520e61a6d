/**
 * Caps the total memory that the RPC server uses to buffer incomplete requests and outgoing data, such as replies,
 * events and log lines. Each connection has its own limits, but many connections together could still use too much.
 *
 * The server enforces two limits by disconnecting clients until enough memory is freed:
 * - The soft limit affects only clients that use a lot of memory and have been stalled for a second.
 * - The hard limit affects all clients.
 *
 * Guests (clients without a token) are disconnected first, then other clients. Within each group, the client using the
 * most memory goes first.
 */
import type { Clock } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";

export interface BudgetLimits {
  /** Above this limit, the server disconnects clients that have transferred nothing for a second. */
  readonly softBytesMax: number;
  /** Above this limit, the server disconnects the clients using the most memory, even if they are active. */
  readonly hardBytesMax: number;
}

/** The default limits. The soft limit is enough to buffer about 240 replies that each list a thousand members. */
export const BUDGET_LIMITS: BudgetLimits = Object.freeze({ softBytesMax: 32 << 20, hardBytesMax: 64 << 20 });

/** A client that transfers no data for this long is considered stalled. */
const STALL_MS = 1_000;
/** Clients that use no more than this much memory are exempt from the soft limit. */
const SMALL_BYTES = 1 << 16;

/** What {@linkcode ClientBudget} needs to know about a client. */
export interface BudgetedClient {
  /** The memory that the server uses for this client, in bytes. */
  readonly bufferedBytes: number;
  /** The number of bytes that the client has read and sent so far. */
  readonly transferredBytes: number;
  readonly isGuest?: boolean;
  /** Closes the client's connection. Called at most once. */
  drop(): void;
}

export class ClientBudget {
  readonly #clock: Clock;
  readonly #limits: BudgetLimits;
  /** One account for each connected client. The server limits the number of clients. */
  readonly #accounts = new Set<ClientAccount>();
  readonly #stallTimer = new Timer(() => this.#dropStalled());
  #totalBytes = 0;
  #isWatching = false;
  #isDropScheduled = false;

  constructor(clock: Clock, limits: BudgetLimits = BUDGET_LIMITS) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /** The total memory used for all clients, in bytes, as last measured by {@linkcode ClientAccount.update}. */
  get totalBytes(): number {
    return this.#totalBytes;
  }

  get clientCount(): number {
    return this.#accounts.size;
  }

  /** Starts tracking a new client's memory usage. Close the returned account when the client disconnects. */
  open(client: BudgetedClient): ClientAccount {
    const account = new ClientAccount(client, this);
    this.#accounts.add(account);
    return account;
  }

  /**
   * Adds `bytes` to {@linkcode totalBytes}, and disconnects clients if the hard limit is exceeded. Disconnecting is
   * deferred to a microtask, because the caller may still be using its connection. Called only by
   * {@linkcode ClientAccount}.
   */
  add(bytes: number): void {
    this.#totalBytes += bytes;
    if (bytes <= 0 || this.#totalBytes <= this.#limits.softBytesMax) return;
    if (!this.#isWatching) this.#watch();
    if (this.#isDropScheduled || this.#totalBytes <= this.#limits.hardBytesMax) return;
    this.#isDropScheduled = true;
    queueMicrotask(() => {
      this.#isDropScheduled = false;
      this.#dropUntil(this.#limits.hardBytesMax, () => true);
    });
  }

  /** Stops tracking a client. Called only by {@linkcode ClientAccount.close}. */
  remove(account: ClientAccount): void {
    this.#accounts.delete(account);
  }

  #watch(): void {
    this.#isWatching = true;
    for (const account of this.#accounts) account.startStallCheck();
    this.#clock.arm(this.#stallTimer, STALL_MS);
  }

  #dropStalled(): void {
    this.#dropUntil(
      this.#limits.softBytesMax,
      (account) => account.bufferedBytes > SMALL_BYTES && !account.hasTransferred,
    );
    if (this.#totalBytes > this.#limits.softBytesMax) this.#watch();
    else this.#isWatching = false;
  }

  #dropUntil(targetBytes: number, isCandidate: (account: ClientAccount) => boolean): void {
    for (const account of this.#accounts) account.update();
    if (this.#totalBytes <= targetBytes) return;
    const rank = ({ client, bufferedBytes }: ClientAccount) => client.isGuest && bufferedBytes > 0 ? 0 : 1;
    const candidates = [...this.#accounts].filter(isCandidate).sort((a, b) =>
      rank(a) - rank(b) || b.bufferedBytes - a.bufferedBytes
    );
    for (const account of candidates) {
      if (this.#totalBytes <= targetBytes) return;
      account.close();
      account.client.drop();
    }
  }
}

/** Measures the memory that the server uses for one client. */
export class ClientAccount {
  readonly client: BudgetedClient;
  readonly #budget: ClientBudget;
  #bufferedBytes = 0;
  #lastTransferredBytes = 0;
  #isClosed = false;

  /** Only {@linkcode ClientBudget.open} calls this. */
  constructor(client: BudgetedClient, budget: ClientBudget) {
    this.client = client;
    this.#budget = budget;
  }

  /** The client's memory usage in bytes, as of the last call to {@linkcode update}. */
  get bufferedBytes(): number {
    return this.#bufferedBytes;
  }

  /** True if the client has read or sent anything since the last call to {@linkcode startStallCheck}. */
  get hasTransferred(): boolean {
    return this.client.transferredBytes !== this.#lastTransferredBytes;
  }

  startStallCheck(): void {
    this.#lastTransferredBytes = this.client.transferredBytes;
  }

  /** Measures the client's memory usage. Call this after buffering data for the client. */
  update(): void {
    if (this.#isClosed) return;
    const before = this.#bufferedBytes;
    this.#bufferedBytes = this.client.bufferedBytes;
    if (this.#bufferedBytes !== before) this.#budget.add(this.#bufferedBytes - before);
  }

  /** Removes the client from the budget. Call this when the client has disconnected. Idempotent. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#budget.remove(this);
    this.#budget.add(-this.#bufferedBytes);
    this.#bufferedBytes = 0;
  }
}
