import { deepEqual, equal, rejects } from "../../../support/assert.ts";
import { readHidden } from "../../../../lib/platform/terminal/hidden_input.ts";
import { readInputUntil, readPayload } from "../../../../lib/platform/terminal/input.ts";

/** An input that gives one chunk for each read. */
function inputOf(...chunks: readonly (string | Uint8Array)[]) {
  const left = chunks.map((chunk) => typeof chunk === "string" ? new TextEncoder().encode(chunk) : chunk);
  return {
    read(buffer: Uint8Array): Promise<number | null> {
      const chunk = left.shift();
      if (chunk === undefined) return Promise.resolve(null);
      const part = chunk.subarray(0, buffer.length);
      if (part.length < chunk.length) left.unshift(chunk.subarray(part.length));
      buffer.set(part);
      return Promise.resolve(part.length);
    },
  };
}

Deno.test("readInputUntil() reads a key that PowerShell or Notepad has saved", async () => {
  for (const isBigEndian of [false, true]) {
    const units = Array.from("\ufeffa2V5\r\n", (char) => char.charCodeAt(0));
    const bytes = units.flatMap((unit) => isBigEndian ? [unit >> 8, unit & 255] : [unit & 255, unit >> 8]);
    equal((await readInputUntil(() => false, inputOf(Uint8Array.from(bytes)))).trim(), "a2V5");
  }
  equal(await readInputUntil(() => false, inputOf("\ufeffa2V5\n")), "a2V5\n");
});

Deno.test("readInputUntil() reads no further than it must, and at most 1 MiB", async () => {
  const isWhole = (text: string) => text.includes("end");
  equal(await readInputUntil(isWhole, inputOf("a\n", "b\ne", "nd", "never read")), "a\nb\nend");
  equal(await readInputUntil(isWhole, inputOf("a\n", "b")), "a\nb");
  const filler = "x".repeat((1 << 20) - 3);
  equal((await readInputUntil(isWhole, inputOf(filler, "end"))).length, 1 << 20);
  await rejects(readInputUntil(isWhole, inputOf(filler, "xend")), {
    message: "not found in the first 1 MiB",
  });
});

Deno.test("readPayload() reads all bytes of a small file", async () => {
  const path = await Deno.makeTempFile();
  try {
    const bytes = Uint8Array.from({ length: 65_536 }, (_, i) => i);
    await Deno.writeFile(path, bytes);
    deepEqual(await readPayload(path), bytes);
    await Deno.writeFile(path, Uint8Array.of(1), { append: true });
    await rejects(readPayload(path), { message: `${path} has more than 65536 bytes` });
    await rejects(readPayload(`${path}.none`), { message: `open ${path}.none: no such file or directory` });
  } finally {
    await Deno.remove(path);
  }
});

Deno.test("readHidden() takes a paste with line breaks, shows none of it, and always restores the terminal", async () => {
  for (
    const [expected, ...chunks] of [
      ["abcd", "\r", "ab\rcd", "\r", "next"],
      ["abcd", "ab\r\ncd\r\n"],
      ["ad", "wrong\x15ab\x7fc\x08d\r"],
      ["ab", "ab\x04"],
      ["ab", "ab"],
      ["interrupted", "ab\x03"],
      ["the line is longer than 20 bytes", "x".repeat(50)],
    ]
  ) {
    const seen: unknown[] = [];
    const note = (what: unknown) => void seen.push(what);
    const line = readHidden("Key: ", 20, { ...inputOf(...chunks), setRaw: note }, note);
    equal(await line.catch(({ message }) => message), expected);
    deepEqual(seen, [true, "Key: ", false, "\n"]);
  }
});
