import { equal, match, ok, rejects } from "../../support/assert.ts";
import { sleep } from "../../../lib/support/timing.ts";
import { Timer } from "../../../lib/base/timer_heap.ts";
import { hostPlatform } from "../../../lib/library/host_platform.ts";
import { Member } from "../../../lib/library/member.ts";
import { output } from "../../../scripts/build/executable/run.ts";
import { ROOT } from "../../../scripts/support/root.ts";

Deno.test("Member: a program can start a member again as soon as the old one is closed", async () => {
  // This needs its own process. Here, a child that another test has just forked could still hold the listener.
  const program = `import { Member } from "./lib/library/member.ts";
    const first = await Member.start({ name: "a", bind: "127.0.0.1:0" });
    first.close();
    const again = await Member.start({ name: "a", bind: "127.0.0.1:" + first.port });
    console.log(again.port === first.port);
    again.close();`;
  equal(await output(ROOT, Deno.execPath(), ["eval", "--quiet", program]), "true\n");
});

Deno.test("Member: without Deno's permission for the network, the error names the flag", {
  permissions: { read: true },
}, async () => {
  await rejects(Member.start({ name: "a", bind: "127.0.0.1:0" }), /^Error: bind: .*--allow-net/);
});

Deno.test("A bug in a timer or after a write is printed at a bounded rate, and does not end the program", async () => {
  const platform = await hostPlatform();
  const { error } = console;
  const lines: string[] = [];
  const path = await Deno.makeTempFile();
  const storage = await platform.openStorage(path);
  const fail = (text: string) => () => {
    throw new Error(text);
  };
  console.error = (line) => {
    lines.push(line);
    throw new Deno.errors.BrokenPipe();
  };
  try {
    storage.write("append", Uint8Array.of(1), fail("after a write"));
    while (lines.length === 0) await sleep(platform.clock, 1);
    for (let i = 0; i < 100; i++) platform.clock.arm(new Timer(fail("in a timer")), 0);
    await sleep(platform.clock, 5);
  } finally {
    console.error = error;
    storage.close();
    await Deno.remove(path);
  }
  match(lines[0]!, /^serf-agent: internal error: Error: after a write/);
  match(lines[1]!, /^serf-agent: internal error: Error: in a timer/);
  ok(lines.length <= 20, `${lines.length} lines`);
});

Deno.test("Member: a member that starts directly after close() reads the whole snapshot of the old one", async () => {
  const snapshot = await Deno.makeTempFile();
  // The incomplete line makes the first member replace the file, which takes many steps.
  await Deno.writeTextFile(snapshot, "clock: 1\nclo");
  const first = await Member.start({ name: "a", bind: "127.0.0.1:0", snapshot });
  first.close();
  const second = await Member.start({ name: "b", bind: "127.0.0.1:0", snapshot });
  second.close();
  await Promise.all([first.closed, second.closed]);
  match(await Deno.readTextFile(snapshot), /^alive: a [^]*^alive: b /m);
  await Deno.remove(snapshot);
});
