import { deepEqual, equal } from "../../../support/assert.ts";
import { DenoUi } from "../../../../lib/platform/terminal/deno_ui.ts";

/** Accepts `bytesPerWrite` bytes at a time. Throws the next entry of `failures`, if there is one. */
class FakeOutput {
  text = "";
  readonly failures: (Error | undefined)[] = [];
  calls = 0;
  constructor(readonly bytesPerWrite = Infinity) {}

  writeSync(bytes: Uint8Array): number {
    this.calls++;
    const failure = this.failures.shift();
    if (failure !== undefined) throw failure;
    const taken = bytes.subarray(0, this.bytesPerWrite);
    this.text += new TextDecoder().decode(taken);
    return taken.length;
  }

  write(bytes: Uint8Array): Promise<number> {
    return Promise.resolve(this.writeSync(bytes));
  }
}

Deno.test("DenoUi writes all of each text, synchronously and in order", () => {
  const out = new FakeOutput(3);
  const err = new FakeOutput();
  const ui = new DenoUi(out, err);
  ui.out("one\ntwo\n");
  ui.out("");
  ui.err("oops\n");
  ui.out("3");
  equal(out.text, "one\ntwo\n3");
  equal(err.text, "oops\n");
  equal(err.calls, 1);
});

Deno.test("DenoUi discards further text for an output without a reader, not for the other one", () => {
  const out = new FakeOutput();
  const err = new FakeOutput();
  const ui = new DenoUi(out, err);
  out.failures.push(new Deno.errors.BrokenPipe("Broken pipe (os error 32)"));
  ui.out("lost");
  ui.out("lost too");
  ui.err("still here");
  equal(out.calls, 1);
  equal(out.text, "");
  equal(err.text, "still here");
});

Deno.test("DenoUi.exitCode() is 141 after a reader has closed the pipe, and only then", () => {
  const broken = () => new Deno.errors.BrokenPipe("Broken pipe (os error 32)");
  const out = new FakeOutput();
  const err = new FakeOutput();
  const ui = new DenoUi(out, err);
  equal(ui.exitCode(1), 1);
  // As with `serf members >&-`: the output never had a reader.
  out.failures.push(new Deno.errors.BadResource("Bad file descriptor (os error 9)"));
  ui.out("lost");
  equal(ui.exitCode(0), 0);
  err.failures.push(broken());
  ui.err("lost");
  equal(ui.exitCode(0), 141);
  const piped = new FakeOutput();
  const other = new DenoUi(piped, new FakeOutput());
  piped.failures.push(broken());
  other.out("lost");
  equal(other.exitCode(1), 141);
  other.queueOut();
  equal(other.exitCode(1), 1, "an agent continues without a reader");
});

Deno.test("DenoUi loses text while the disk is full, and continues afterwards", () => {
  const out = new FakeOutput(4);
  const ui = new DenoUi(out, new FakeOutput());
  const full = Object.assign(new Error("No space left on device (os error 28)"), { code: "ENOSPC" });
  out.failures.push(undefined, full);
  ui.out("begun and cut off\n");
  out.failures.push(full);
  ui.out("lost\n");
  equal(ui.isOpen, true);
  ui.out("kept\n");
  // A newline ends the line that was cut off, so that the next text begins on its own line.
  equal(out.text, "begu\nkept\n");
});

Deno.test("DenoUi repeats a write when the output is full for a moment", () => {
  const out = new FakeOutput(4);
  const full = Object.assign(new Error("Resource temporarily unavailable (os error 11)"), { code: "EAGAIN" });
  out.failures.push(undefined, full, new Deno.errors.WouldBlock("again"), undefined);
  new DenoUi(out, new FakeOutput()).out("12345678");
  equal(out.text, "12345678");
  deepEqual(out.calls, 4);
});

Deno.test("DenoUi writes bytes that are not UTF-8 unchanged", () => {
  const bytes: number[] = [];
  const writeSync = (some: Uint8Array) => {
    bytes.push(...some);
    return some.length;
  };
  const ui = new DenoUi({ writeSync, write: (some) => Promise.resolve(writeSync(some)) });
  // A node's name of the bytes 66 ff c3, as wire/text.ts decodes it, between non-ASCII characters.
  ui.out("\u00e9 f\udcff\udcc3 \u{1f600}\n");
  deepEqual(bytes, [0xc3, 0xa9, 32, 0x66, 0xff, 0xc3, 32, 0xf0, 0x9f, 0x98, 0x80, 10]);
});

Deno.test("DenoUi.queueOut() makes standard output non-blocking, and flush() waits for it", async () => {
  const out = new FakeOutput();
  const err = new FakeOutput();
  const ui = new DenoUi(out, err);
  ui.out("direct\n");
  ui.queueOut();
  ui.out("one\n");
  ui.queueOut();
  ui.out("two\n");
  ui.err("oops\n");
  equal(out.text, "direct\none\n");
  equal(err.text, "oops\n");
  await ui.flush();
  equal(out.text, "direct\none\ntwo\n");
});

Deno.test("DenoUi: a terminal that reports the size 0 counts as 80 columns and 24 rows", () => {
  const original = Deno.consoleSize;
  let size = { columns: 0, rows: 0 };
  Deno.consoleSize = () => size;
  try {
    const ui = new DenoUi(Object.assign(new FakeOutput(), { isTerminal: () => true }), new FakeOutput());
    deepEqual(ui.size, { columns: 80, rows: 24 });
    size = { columns: 132, rows: 50 };
    deepEqual(ui.size, size);
    equal(new DenoUi(new FakeOutput(), new FakeOutput()).size, undefined);
  } finally {
    Deno.consoleSize = original;
  }
});
