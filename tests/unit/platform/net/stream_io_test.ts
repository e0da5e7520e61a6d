import { deepEqual, equal } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { acceptNext } from "../../../../lib/platform/net/deno_tcp.ts";
import { MessageBuffer } from "../../../../lib/platform/net/stream_io.ts";
import { StreamBudget } from "../../../../lib/base/transport_limits.ts";

Deno.test("MessageBuffer stops reading if it was released during a read", async () => {
  const share = new StreamBudget().admit(Address.fromHost("10.0.0.1", 1), () => {});
  const buffer = new MessageBuffer();
  let reads = 0;
  const conn = {
    read(bytes: Uint8Array): Promise<number> {
      if (++reads > 3) throw new Error("it continues to read");
      buffer.release(share);
      return Promise.resolve(Math.min(bytes.length, 100));
    },
  } as unknown as Deno.Conn;
  equal(await buffer.readFrom(conn, { scan: () => 0 }, share), "released");
  equal(reads, 1);
});

Deno.test("MessageBuffer grows to the announced length after an eighth of the message", async () => {
  const share = new StreamBudget().admit(Address.fromHost("10.0.0.1", 1), () => {});
  const announcedBytes = 200_000;
  const buffers = new Set<number>();
  const conn = {
    read(bytes: Uint8Array): Promise<number> {
      buffers.add(bytes.buffer.byteLength);
      return Promise.resolve(bytes.length);
    },
  } as unknown as Deno.Conn;
  const reader = {
    announcedBytes,
    scan: (_: Uint8Array, length: number) => length === announcedBytes ? length : 0,
  };
  equal(await new MessageBuffer().readFrom(conn, reader, share), "complete");
  deepEqual([...buffers], [4_096, 8_192, 16_384, 32_768, announcedBytes]);
});

Deno.test("MessageBuffer reads at most 64 KiB at a time", async () => {
  const share = new StreamBudget().admit(Address.fromHost("10.0.0.1", 1), () => {});
  let longest = 0;
  const conn = {
    read(bytes: Uint8Array): Promise<number> {
      longest = Math.max(longest, bytes.length);
      return Promise.resolve(bytes.length);
    },
  } as unknown as Deno.Conn;
  const reader = { scan: (_: Uint8Array, length: number) => length >= 1_000_000 ? length : 0 };
  equal(await new MessageBuffer().readFrom(conn, reader, share), "complete");
  equal(longest, 64 * 1024);
});

Deno.test("acceptNext() pauses after an error, except if the peer has already reset the connection", async () => {
  for (const [code, pauses] of [["ENOTCONN", false], ["ECONNABORTED", false], ["EMFILE", true]] as const) {
    const conn = {} as Deno.Conn;
    let failures = 3;
    let isTimeOver = false;
    const accept = () =>
      failures-- > 0 ? Promise.reject(Object.assign(new Error(code), { code })) : Promise.resolve(conn);
    // The timer fires only if acceptNext() waits for another timer.
    const timer = setTimeout(() => isTimeOver = true, 0);
    equal(await acceptNext({ accept }), conn);
    clearTimeout(timer);
    equal(isTimeOver, pauses, code);
  }
});
