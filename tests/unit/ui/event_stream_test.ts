import { readEvents } from "../../../lib/ui/event_stream.ts";
import { deepEqual } from "../../support/assert.ts";

Deno.test("readEvents() parses events however the stream is split into chunks", async () => {
  const text =
    ': hello\n\nevent: user\ndata: {"name":"Z\u00fcrich"}\n\ndata: a\ndata: b\n\nevent: unfinished\n';
  const bytes = new TextEncoder().encode(text);
  for (const size of [1, 7, bytes.length]) {
    const chunks = Array.from({ length: Math.ceil(bytes.length / size) }, (_, i) => {
      return bytes.subarray(i * size, (i + 1) * size);
    });
    deepEqual(await Array.fromAsync(readEvents(ReadableStream.from(chunks))), [
      { event: "user", data: '{"name":"Z\u00fcrich"}' },
      { event: "message", data: "a\nb" },
    ]);
  }
});

Deno.test("readEvents() reports even a comment as a sign of life", async () => {
  let heard = 0;
  const body = ReadableStream.from([":\n\n", ":\n\n"].map((text) => new TextEncoder().encode(text)));
  deepEqual(await Array.fromAsync(readEvents(body, () => heard++)), []);
  deepEqual(heard, 2);
});
