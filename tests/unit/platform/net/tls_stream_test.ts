/** tests/e2e/checks_test.ts has servers that answer. */
import { equal, ok, rejects } from "../../../support/assert.ts";
import { connect } from "../../../../lib/platform/net/deno_tcp.ts";
import { dialFirst } from "../../../../lib/platform/net/dial.ts";
import { startTls } from "../../../../lib/platform/net/tls_stream.ts";
import { PATIENCE_MS } from "../../../lab/waiting.ts";

Deno.test({
  name: "startTls(): closing the connection ends a handshake that the server does not answer",
  // A timer of 100 ms outlasts the handshake.
  sanitizeOps: false,
  sanitizeResources: false,
  async fn() {
    using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    const connection = await dialFirst(connect, ["127.0.0.1"], listener.addr.port, PATIENCE_MS);
    const reply = startTls(connection, { host: "localhost", skipsVerify: true }).then(async (stream) => {
      // Deno 2.4 reports the failure only now.
      stream.write(Uint8Array.of(1));
      if (await stream.read().finally(stream.close) === null) throw new Error("TLS: no answer");
    });
    using server = await listener.accept();
    const bytes = new Uint8Array(16_384);
    await server.read(bytes);
    equal(bytes[0], 22, "a record of the handshake");
    connection.close();
    await rejects(reply, /TLS: /);
    while (await server.read(bytes) !== null) continue;
  },
});

Deno.test({
  name:
    "startTls(): another client of the relay's port neither reaches the server nor disturbs the handshake",
  sanitizeOps: false,
  sanitizeResources: false,
  async fn() {
    using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    const connection = await dialFirst(connect, ["127.0.0.1"], listener.addr.port, PATIENCE_MS);
    using server = await listener.accept();
    const { listen } = Deno;
    let other: Promise<unknown> | undefined;
    Deno.listen = ((options: Deno.TcpListenOptions) => {
      const relay = listen(options);
      other = Deno.connect({ hostname: "127.0.0.1", port: relay.addr.port }).then(async (client) => {
        await client.write(Uint8Array.of(1));
        await client.read(new Uint8Array(1)).finally(() => client.close());
      }).catch(() => {});
      return relay;
    }) as typeof listen;
    const started = startTls(connection, { host: "localhost", skipsVerify: true }).catch(() => {});
    Deno.listen = listen;
    const bytes = new Uint8Array(16_384);
    await server.read(bytes);
    connection.close();
    equal(bytes[0], 22, "a record of the handshake");
    ok(other !== undefined);
    await other;
    (await started)?.close();
  },
});
