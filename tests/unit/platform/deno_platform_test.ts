import { deepEqual, equal, ok, rejects } from "../../support/assert.ts";
import { Timer } from "../../../lib/base/timer_heap.ts";
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import { FaultHook } from "../../../lib/platform/faults.ts";
import { until } from "./fakes.ts";
import { nextTurn, PATIENCE_MS } from "../../lab/waiting.ts";

/** Runs a script that can import the project's modules. @returns its exit code and output. */
async function runScript(
  script: string,
  readStdout: boolean,
): Promise<{ code: number; out: string; err: string }> {
  const platform = new URL("../../../lib/platform/", import.meta.url);
  const args = ["eval", "--unstable-net", "--no-lock", script.replaceAll("PLATFORM/", platform.href)];
  const process = new Deno.Command(Deno.execPath(), { args, stdout: "piped", stderr: "piped" }).spawn();
  if (!readStdout) await process.stdout.cancel();
  const [{ code }, err, out] = await Promise.all([
    process.status,
    new Response(process.stderr).text(),
    readStdout ? new Response(process.stdout).text() : "",
  ]);
  return { code, out, err };
}

Deno.test("createPlatform() binds gossip and streams, and connects by name", async () => {
  const platform = createPlatform();
  const gossip = await platform.bindGossip("127.0.0.1", 0, { tcpTimeoutMs: 1000 });
  ok(gossip.bound.port > 0);
  equal(gossip.counters.packetsReceived, 0);
  await rejects(platform.bindGossip("127.0.0.1", gossip.bound.port, { tcpTimeoutMs: 1000 }), {
    name: "TransportError",
    message: `listen tcp ${gossip.bound}: bind: address already in use`,
  });
  gossip.close();
  const listener = platform.listenStream("0.0.0.0", 0);
  const [near, far] = await Promise.all([
    platform.dialStream("localhost", listener.port, PATIENCE_MS),
    listener.accept(),
  ]);
  near.write(Uint8Array.of(1));
  deepEqual(await far!.read(), Uint8Array.of(1));
  near.close();
  far!.close();
  listener.close();
  await rejects(platform.dialStream("no such name", 1, PATIENCE_MS), {
    name: "TransportError",
    message: "dial tcp: lookup no such name: no such host",
  });
  await nextTurn();
});

Deno.test("createPlatform() passes an error that a timer throws to the onFault() listener", async () => {
  const platform = createPlatform();
  const faults: unknown[] = [];
  platform.onFault((error) => faults.push(error));
  platform.clock.arm(
    new Timer(() => {
      throw new Error("a timer's bug");
    }),
    0,
  );
  await until(() => faults.length === 1, "the fault");
});

Deno.test("FaultHook without a listener ends the program, like an uncaught error", async () => {
  const script = `
    import { FaultHook } from "PLATFORM/faults.ts";
    new FaultHook().report(new Error("uncaught fault"));
    await new Promise((done) => setTimeout(done, 5000));`;
  const { code, err } = await runScript(script, true);
  equal(code, 1);
  ok(err.includes("uncaught fault"));
});

Deno.test("FaultHook accepts a listener that throws", async () => {
  const hook = new FaultHook();
  hook.listen(() => {
    throw new Error("second");
  });
  const uncaught: string[] = [];
  const onError = (event: ErrorEvent) => {
    event.preventDefault();
    uncaught.push(event.error.message);
  };
  addEventListener("error", onError);
  hook.report(new Error("first"));
  await nextTurn();
  removeEventListener("error", onError);
  deepEqual(uncaught, ["second"]);
});

Deno.test("DenoUi: a reader that closes the pipe ends the output, not the program", async () => {
  const script = `
    import { DenoUi } from "PLATFORM/terminal/deno_ui.ts";
    const ui = new DenoUi();
    for (let i = 0; i < 10_000; i++) ui.out("a line without a reader\\n");
    ui.err("reached the end");`;
  deepEqual(await runScript(script, false), { code: 0, out: "", err: "reached the end" });
});

Deno.test("createPlatform(): a process without work ends by itself", async () => {
  const script = `
    import { createPlatform } from "PLATFORM/deno_platform.ts";
    const platform = createPlatform();
    platform.ui.out(platform.runtime.os);`;
  equal((await runScript(script, true)).out, Deno.build.os);
});
