/**
 * Parses Server-Sent Events from a response body. The dashboard cannot use the browser's `EventSource`, which has no
 * way to send a token in a header.
 */

export interface ServerSentEvent {
  readonly event: string;
  readonly data: string;
}

/** The maximum length of an event in characters. This is enough for an event about 50,000 members. */
const EVENT_CHARS_MAX = 1 << 24;

/**
 * Yields each event when it has arrived completely. Comments and unknown fields in the stream are ignored.
 * @param onHeard called whenever data arrives, even if it is only a comment.
 * @throws {Error} when an event is too long, or when the body cannot be read.
 */
export async function* readEvents(
  body: ReadableStream<Uint8Array>,
  onHeard: () => void = () => {},
): AsyncGenerator<ServerSentEvent> {
  const decoder = new TextDecoder();
  const reader = body.getReader();
  let text = "";
  try {
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      onHeard();
      text += decoder.decode(chunk.value, { stream: true });
      const blocks = text.split("\n\n");
      text = blocks.pop()!;
      if (text.length > EVENT_CHARS_MAX) throw new Error("an event from the agent is too long");
      for (const block of blocks) {
        const event = parseEvent(block);
        if (event.data !== "") yield event;
      }
    }
  } finally {
    reader.cancel().catch(() => {});
  }
}

function parseEvent(block: string): ServerSentEvent {
  let event = "message";
  const data: string[] = [];
  for (const line of block.split("\n")) {
    const [, field, value] = /^(event|data): ?(.*)$/.exec(line) ?? [];
    if (field === "event") event = value!;
    else if (field === "data") data.push(value!);
  }
  return { event, data: data.join("\n") };
}
