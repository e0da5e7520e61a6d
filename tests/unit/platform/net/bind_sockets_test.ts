import { equal, ok, throws } from "../../../support/assert.ts";
import { IPV6, needing } from "../../../support/capabilities.ts";
import { DUAL_STACK, hasAddress } from "../../../support/loopback.ts";
import { OptionError, TransportError } from "../../../../lib/base/errors.ts";
import { bindSockets } from "../../../../lib/platform/net/bind_sockets.ts";
import { closeAll, World } from "../fakes.ts";

function failsWith(action: () => unknown, message: string): void {
  throws(action, (error) => {
    ok(error instanceof TransportError);
    equal(error.message, message);
    equal(error.remote, false);
    return true;
  });
}

Deno.test("bindSockets() binds TCP and UDP to the same port", () => {
  const { listener, datagrams, port, reach } = bindSockets("127.0.0.1", 0);
  equal(listener.addr.port, port);
  equal((datagrams.addr as Deno.NetAddr).port, port);
  equal(reach, "v4");
  closeAll(listener, datagrams);
});

Deno.test("bindSockets() tries other ports while the same UDP port is in use", () => {
  const original = Deno.listenDatagram;
  let refusals = 5;
  Deno.listenDatagram = ((options: Deno.UdpListenOptions & { transport: "udp" }) => {
    if (refusals-- > 0) throw new Deno.errors.AddrInUse("Address already in use (os error 98)");
    return original(options);
  }) as typeof original;
  try {
    const { listener, datagrams, port } = bindSockets("127.0.0.1", 0);
    equal(refusals, -1);
    equal((datagrams.addr as Deno.NetAddr).port, port);
    closeAll(listener, datagrams);
    refusals = Infinity;
    const text = /listen udp 127\.0\.0\.1:\d+: bind: address already in use$/;
    throws(() => bindSockets("127.0.0.1", 0), text);
  } finally {
    Deno.listenDatagram = original;
  }
});

Deno.test("bindSockets() names the socket that is in use, and leaves nothing bound", () => {
  // On 127.0.0.1, a test that runs in parallel could take the port.
  const host = hasAddress("127.0.10.42") ? "127.0.10.42" : "127.0.0.1";
  const tcp = Deno.listen({ hostname: host, port: 0 });
  const { port } = tcp.addr;
  failsWith(
    () => bindSockets(host, port),
    `listen tcp ${host}:${port}: bind: address already in use`,
  );
  tcp.close();
  const udp = Deno.listenDatagram({ transport: "udp", hostname: host, port });
  failsWith(
    () => bindSockets(host, port),
    `listen udp ${host}:${port}: bind: address already in use`,
  );
  udp.close();
  const { listener, datagrams } = bindSockets(host, port);
  closeAll(listener, datagrams);
});

Deno.test("bindSockets() reports an address that this machine does not have", () => {
  const cannot = Deno.build.os === "darwin" ? "can't" : "cannot";
  failsWith(
    () => bindSockets("192.0.2.250", 0),
    `listen tcp 192.0.2.250:0: bind: ${cannot} assign requested address`,
  );
});

Deno.test(
  needing([DUAL_STACK], "bindSockets() binds both families for 0.0.0.0, and names that address in errors"),
  () => {
    const { listener, datagrams, port, reach } = bindSockets("0.0.0.0", 0);
    try {
      equal(reach, "dual");
      failsWith(
        () => bindSockets("0.0.0.0", port),
        `listen tcp 0.0.0.0:${port}: bind: address already in use`,
      );
    } finally {
      closeAll(listener, datagrams);
    }
  },
);

Deno.test(
  needing([IPV6], "bindSockets() falls back to IPv4 without IPv6, or where [::] excludes IPv4"),
  () => {
    const original = Deno.listen;
    const withListen = (fake: (options: Deno.TcpListenOptions) => Deno.TcpListener) => {
      Deno.listen = fake as typeof original;
      try {
        const { listener, datagrams, reach, port } = bindSockets("0.0.0.0", 0);
        equal(listener.addr.hostname, "0.0.0.0");
        equal((datagrams.addr as Deno.NetAddr).port, port);
        equal(reach, "v4");
        closeAll(listener, datagrams);
      } finally {
        Deno.listen = original;
      }
    };
    withListen((options) => {
      if (options.hostname === "::") {
        throw new Error("Address family not supported by protocol (os error 97)");
      }
      return original(options);
    });
    // With V6ONLY, the [::] listener leaves the IPv4 port free. This fake listens on another port instead.
    withListen((options) =>
      options.hostname === "::" ? original({ hostname: "::1", port: 0 }) : original(options)
    );
  },
);

Deno.test(
  needing([IPV6], "bindSockets() reports that [::] excludes IPv4 where it does, as on Windows"),
  () => {
    const original = Deno.listen;
    // As above, the fake listens on another port.
    Deno.listen =
      ((options: Deno.TcpListenOptions) =>
        original(options.hostname === "::" ? { hostname: "::1", port: 0 } : options)) as typeof original;
    try {
      const { listener, datagrams, reach } = bindSockets("::", 0);
      equal(reach, "v6");
      closeAll(listener, datagrams);
    } finally {
      Deno.listen = original;
    }
  },
);

Deno.test("DenoTransport refuses a host that is not an IP address", async () => {
  throws(() => new World("localhost"), OptionError);
  const world = new World("127.0.0.1");
  await world.close();
});
