import { connect, tcpListener } from "../../../../lib/platform/net/deno_tcp.ts";
import { deepEqual, equal, rejects, throws } from "../../../support/assert.ts";
import { needing, PROC } from "../../../support/capabilities.ts";
import { fullListener } from "../fakes.ts";

const HOST = "127.0.0.1";

Deno.test("During a flood, the listener lets the event loop run before every 32nd connection, and drops none", async () => {
  let accepted = 0;
  const listener = tcpListener({ accept: () => Promise.resolve(++accepted) });
  const delayed: number[] = [];
  for (let number = 1; number <= 100; number++) {
    // This timer can fire only if `accept` waits for the event loop.
    const timer = setTimeout(() => delayed.push(number), 0);
    equal(await listener.accept(), number);
    clearTimeout(timer);
  }
  deepEqual(delayed, [32, 64, 96]);
});

Deno.test("A closed listener accepts nothing, even if it was closed during a pause", async () => {
  let isClosed = false;
  const listener = tcpListener({
    accept: () => isClosed ? Promise.reject(new Deno.errors.BadResource()) : Promise.resolve("connection"),
    close: () => isClosed = true,
  });
  for (let number = 1; number < 32; number++) await listener.accept();
  const paused = listener.accept();
  listener.close();
  equal(await paused, null);
});

Deno.test("connect() closes a connection that succeeds just as the attempt is canceled", async () => {
  using listener = Deno.listen({ hostname: HOST, port: 0 });
  const timeout = new AbortController();
  const real = Deno.connect;
  let late: Deno.Conn;
  // Ends as Deno's function does, with the timeout between its last two steps.
  Deno.connect = async (options) => {
    late = await real(options);
    timeout.abort();
    options.signal.throwIfAborted();
    return late;
  };
  try {
    await rejects(connect({ host: HOST, port: listener.addr.port }, timeout.signal), { name: "AbortError" });
  } finally {
    Deno.connect = real;
  }
  throws(() => late.close(), Deno.errors.BadResource);
});

Deno.test("connect() makes no attempt if it is already canceled", async () => {
  const real = Deno.connect;
  let attempts = 0;
  Deno.connect = () => Promise.reject(new Error(`attempt ${++attempts}`));
  try {
    await rejects(connect({ host: HOST, port: 1 }, AbortSignal.abort(new Error("too late"))), /too late/);
  } finally {
    Deno.connect = real;
  }
  equal(attempts, 0);
});

Deno.test(
  needing([PROC], "connect() cancels an attempt that hangs, and rejects with the signal's reason"),
  async () => {
    using listener = await fullListener(HOST);
    const to = { host: HOST, port: listener.port };
    const timeout = new AbortController();
    const attempt = connect(to, timeout.signal);
    setTimeout(() => timeout.abort(new Error("too late")), 0);
    await rejects(attempt, /^Error: too late$/);
    await rejects(connect(to, timeout.signal), /^Error: too late$/);
  },
);
