/** The outputs that background processes keep open, with streams in place of processes. */
import { deepEqual, equal } from "../../../support/assert.ts";
import { ScriptOutput } from "../../../../lib/platform/process/script_pipes.ts";

/** Creates the output of a script. A background process keeps it open. */
async function hold(script: string, closed: string[], name = script) {
  let pipe: ReadableStreamDefaultController<Uint8Array>;
  const stream = new ReadableStream<Uint8Array>({
    start: (controller) => void (pipe = controller),
    cancel: () => void closed.push(name),
  });
  const heard = Promise.withResolvers<void>();
  const output = new ScriptOutput(script, [[stream, () => heard.resolve()]]);
  const rest = await output.finish();
  const write = () => {
    pipe.enqueue(new Uint8Array(1));
    return heard.promise;
  };
  return { output, write, ...rest! };
}

Deno.test("ScriptOutput keeps 64 outputs open, then closes the longest-idle output of the script that has the most", async () => {
  const closed: string[] = [];
  const other = await hold("other", closed);
  const first = await hold("daemon", closed, "first");
  const second = await hold("daemon", closed, "second");
  const rest = await Promise.all(Array.from({ length: 61 }, () => hold("daemon", closed)));
  deepEqual(closed, []);
  await first.write();
  const last = await hold("other", closed);
  await second.end;
  deepEqual([closed, last.cutOff], [["second"], "daemon"]);
  for (const { output, end } of [other, first, last, ...rest]) {
    output.close();
    await end;
  }
  equal(closed.length, 65);
});
