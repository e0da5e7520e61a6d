/** Plays an older tab that passes its events on to this one. tests/ui/tabs_test.ts has real tabs. */
import { sharedEvents } from "../../../lib/ui/shared_events.ts";
import { deepEqual } from "../../support/assert.ts";

/** Replaces the browser's globals while `use` runs. The tab's own stream stays silent. */
async function inTab(use: () => Promise<void>): Promise<void> {
  const fakes = {
    location: { pathname: "/ui/" },
    sessionStorage: { getItem: () => null },
    fetch: () => Promise.resolve(new Response(new ReadableStream())),
    BroadcastChannel: Channel,
  };
  const originals = Object.keys(fakes).map((
    name,
  ) => [name, Object.getOwnPropertyDescriptor(globalThis, name)]);
  for (const [name, value] of Object.entries(fakes)) {
    Object.defineProperty(globalThis, name, { value, configurable: true });
  }
  try {
    await use();
  } finally {
    for (const [name, original] of originals) {
      if (original === undefined) delete globalThis[name];
      else Object.defineProperty(globalThis, name, original);
    }
  }
}

class Channel {
  static last: Channel;
  constructor() {
    Channel.last = this;
  }
  postMessage() {}
  close() {}
}

/** Connects, gets these events from the older tab, and returns the first one that the page sees. */
async function firstOf(...events: string[]): Promise<string> {
  const connection = new AbortController();
  const reader = (await sharedEvents(connection.signal, () => {})).getReader();
  Channel.last.onmessage({ data: { type: "open", tab: 1 } });
  for (const data of events) Channel.last.onmessage({ data: { type: "event", tab: 1, data } });
  const { value } = await reader.read();
  connection.abort();
  return value;
}

Deno.test("a tab that has connected again ignores an event that a slower tab passes on late", () =>
  inTab(async () => deepEqual([await firstOf("one"), await firstOf("one", "two")], ["one", "two"])));
