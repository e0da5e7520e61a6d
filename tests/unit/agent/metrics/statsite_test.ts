import { deepEqual, equal } from "../../../support/assert.ts";
import { statsite } from "../../../../lib/agent/metrics/metric_targets.ts";
import type { Platform, StreamConnection } from "../../../../lib/platform/platform.ts";
import { settle } from "../../../support/fakes/platform.ts";

/** A stream to a fake statsite. */
function createStream() {
  const gone = Promise.withResolvers<null>();
  const written: string[] = [];
  const state = { queuedBytes: 0, closed: 0 };
  const stream: StreamConnection = {
    remote: "127.0.0.1:8125",
    read: () => gone.promise,
    write: (bytes) => written.push(new TextDecoder().decode(bytes)),
    get queuedBytes() {
      return state.queuedBytes;
    },
    isClosed: false,
    drained: () => Promise.resolve(),
    close: () => void state.closed++,
    released: () => Promise.resolve(),
  };
  return { stream, written, state, hangUp: () => gone.resolve(null) };
}

Deno.test("statsite: lines are sent on a stream, and the end of the stream is detected", async () => {
  const { stream, written, state, hangUp } = createStream();
  const dialled: unknown[] = [];
  const dialStream = (host: string, port: number) => {
    dialled.push([host, port]);
    return Promise.resolve(stream);
  };
  const target = await statsite("collector:8125", { dialStream } as Partial<Platform> as Platform).open();
  deepEqual(dialled, [["collector", 8125]]);
  target.send(new TextEncoder().encode("a:1.000000|c\n"));
  deepEqual(written, ["a:1.000000|c\n"]);
  // If statsite does not read, new lines are dropped, so that they take no memory.
  state.queuedBytes = 2_000_000;
  target.send(new TextEncoder().encode("b:1.000000|c\n"));
  equal(written.length, 1);
  equal(target.isBroken, false);
  hangUp();
  await settle();
  equal(target.isBroken, true);
  target.close();
  await settle();
  equal(state.closed, 1);
});
