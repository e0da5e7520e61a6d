/**
 * Lets all tabs of the dashboard use one event stream. A browser opens at most six connections to a server, so six
 * streams would leave none for requests.
 *
 * Each tab opens a stream, and closes it as soon as it hears from an older tab, which then passes on its events. Web
 * Locks would be simpler, but browsers offer them only over HTTPS and on loopback.
 */
import { eventStream, storedToken } from "./api.ts";

/** A tab stops relying on another one that takes this long to answer. Browsers can freeze a hidden tab. */
const ANSWER_MS = 5_000;
/** While two streams overlap, events arrive twice. A tab recognizes this many of the last ones. */
const RECENT_MAX = 1_024;
/** Outlives a stream, because a busy tab may pass on an event after this one has connected again. */
const recent = new Set<string>();

type Message =
  /** `hello` asks the tab that has the stream to send `open`. */
  | { readonly type: "hello" | "open" | "closed"; readonly tab: number }
  | { readonly type: "event"; readonly tab: number; readonly data: string };

/** Another tab's stream has ended. The agent may be fine, so connect again before reporting anything. */
export class StreamHandedOver extends Error {}

/**
 * Opens the cluster's event stream. Throws the same errors as {@linkcode eventStream}.
 * @param onHeard called whenever the stream shows a sign of life.
 * @returns the data of each event.
 */
export async function sharedEvents(
  signal: AbortSignal,
  onHeard: () => void,
): Promise<ReadableStream<string>> {
  signal.throwIfAborted();
  const share = new Share(signal, onHeard);
  await share.open();
  return share.events;
}

class Share {
  readonly events: ReadableStream<string>;
  /** Lower for older tabs. */
  readonly #tab = Date.now() + Math.random();
  /** Only tabs with the same token share a stream, so a revoked token stops getting events. */
  readonly #channel = new BroadcastChannel(JSON.stringify([location.pathname, storedToken()]));
  readonly #ownStream = new AbortController();
  readonly #ended = new AbortController();
  readonly #onHeard: () => void;
  #output!: ReadableStreamDefaultController<string>;
  /** The tab whose stream this one uses. Undefined until its own stream is open. */
  #source: number | undefined = undefined;
  #hasOtherTabs = false;
  #hasAnswer = true;
  #timer: ReturnType<typeof setInterval> | undefined = undefined;

  constructor(signal: AbortSignal, onHeard: () => void) {
    this.events = new ReadableStream({ start: (output) => void (this.#output = output) });
    this.#onHeard = onHeard;
    const options = { signal: this.#ended.signal };
    signal.addEventListener("abort", () => this.#end(signal.reason), options);
    addEventListener("pagehide", () => this.#end(new StreamHandedOver()), options);
  }

  async open(): Promise<void> {
    const events = await eventStream(this.#ownStream.signal, () => this.#onOwnData());
    this.#source = this.#tab;
    this.#channel.onmessage = ({ data }) => this.#onMessage(data);
    this.#post({ type: "open", tab: this.#tab });
    this.#timer = setInterval(() => this.#checkSource(), ANSWER_MS);
    void this.#read(events).catch((error) => error).then((error) => this.#hasStream && this.#end(error));
  }

  get #hasStream(): boolean {
    return this.#source === this.#tab;
  }

  async #read(events: Awaited<ReturnType<typeof eventStream>>): Promise<void> {
    for await (const { data } of events) {
      if (this.#hasOtherTabs) this.#post({ type: "event", tab: this.#tab, data });
      this.#deliver(data);
    }
  }

  /** The timers of a hidden tab are slow, so it needs these signs of life without asking. */
  #onOwnData(): void {
    this.#onHeard();
    if (this.#hasOtherTabs) this.#post({ type: "open", tab: this.#tab });
  }

  #onMessage(message: Message): void {
    const { type, tab } = message;
    this.#hasOtherTabs = true;
    if (type === "open" && tab < this.#source!) {
      this.#source = tab;
      this.#ownStream.abort();
    }
    if (tab !== this.#source) {
      if (this.#hasStream && (type === "open" || type === "hello")) {
        this.#post({ type: "open", tab: this.#tab });
      }
    } else if (type === "closed") this.#end(new StreamHandedOver());
    else {
      this.#hasAnswer = true;
      this.#onHeard();
      if (message.type === "event") this.#deliver(message.data);
    }
  }

  #checkSource(): void {
    if (this.#hasStream) return;
    if (!this.#hasAnswer) return this.#end(new StreamHandedOver());
    this.#hasAnswer = false;
    this.#post({ type: "hello", tab: this.#tab });
  }

  #deliver(data: string): void {
    if (this.#hasOtherTabs && recent.has(data) || this.#ended.signal.aborted) return;
    this.#output.enqueue(data);
    if (recent.add(data).size > RECENT_MAX) recent.delete(recent.values().next().value!);
  }

  #post(message: Message): void {
    if (!this.#ended.signal.aborted) this.#channel.postMessage(message);
  }

  /** @param error undefined if the server has closed the stream. */
  #end(error: unknown): void {
    if (this.#ended.signal.aborted) return;
    if (this.#hasStream) this.#post({ type: "closed", tab: this.#tab });
    this.#ended.abort();
    this.#ownStream.abort();
    this.#channel.close();
    clearInterval(this.#timer);
    if (error === undefined) this.#output.close();
    else this.#output.error(error);
  }
}
