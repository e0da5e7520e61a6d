import { needingAddresses } from "../../../support/loopback.ts";
import { deepEqual, equal, rejects } from "../../../support/assert.ts";
import { eventually, PATIENCE_MS } from "../../../lab/waiting.ts";
import { openDatagrams, openUnixDatagrams } from "../../../../lib/platform/net/datagram_sender.ts";

const encode = (text: string) => new TextEncoder().encode(text);
const decode = (bytes: Uint8Array) => new TextDecoder().decode(bytes);

Deno.test("openDatagrams() sends to a UDP port, and ignores a missing receiver", async () => {
  const receiver = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  const sender = openDatagrams(["127.0.0.1"], (receiver.addr as Deno.NetAddr).port);
  sender.send(encode("a:1.000000|c\n"));
  equal(decode((await receiver.receive())[0]), "a:1.000000|c\n");
  receiver.close();
  sender.send(encode("lost"));
  sender.close();
  sender.close();
  sender.send(encode("after the end"));
});

Deno.test({
  ...needingAddresses(
    ["127.0.105.2", "127.0.105.3"],
    "openDatagrams() moves on from an address that refuses datagrams, and repeats none that arrived",
  ),
  ...Deno.build.os !== "linux" && { ignore: true },
  fn: async () => {
    const [first, second] = ["127.0.105.2", "127.0.105.3"];
    const listen = (hostname: string) => Deno.listenDatagram({ transport: "udp", hostname, port: 18125 });
    const next = async (receiver: Deno.DatagramConn) => decode((await receiver.receive())[0]);
    const sender = openDatagrams([first, second], 18125);
    const send = (...texts: string[]) => {
      for (const text of texts) sender.send(encode(text));
      return sender.drained();
    };
    await send("nobody listens yet");
    const late = listen(second);
    await send("a", "b");
    const other = listen(first);
    await send("c");
    for (const text of ["a", "b", "c"]) equal(await next(late), text);
    late.close();
    let received: string | undefined;
    void next(other).then((text) => received = text);
    // The refusal of one datagram shows only when the next one is sent.
    await eventually("the sender moves on", PATIENCE_MS, () => send("d").then(() => received !== undefined));
    equal(received, "d");
    other.close();
    sender.close();
    sender.close();
  },
});

/** Sends datagrams from a child process, because TMPDIR is valid for a whole process. Returns what arrived. */
async function sendWithTmpdir(TMPDIR: string, texts: string[]) {
  const folder = Deno.makeTempDirSync();
  const path = `${folder}/notify`;
  const receiver = Deno.listenDatagram({ transport: "unixpacket", path });
  const module = new URL("../../../../lib/platform/net/datagram_sender.ts", import.meta.url);
  const script = `import { openUnixDatagrams } from "${module}";
    const sender = await openUnixDatagrams("${path}");
    for (const text of Deno.args) sender.send(new TextEncoder().encode(text));
    await sender.drained();
    Deno.exit();`;
  const { code, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["eval", "--unstable-net", "--no-lock", script, ...texts],
    env: { TMPDIR },
  }).output();
  equal(code, 0, decode(stderr));
  const received = [];
  while (received.length < texts.length) received.push(decode((await receiver.receive())[0]));
  receiver.close();
  Deno.removeSync(folder, { recursive: true });
  return received;
}

Deno.test("openUnixDatagrams() sends to a Unix socket, and does not leave a file", async () => {
  const temporary = Deno.makeTempDirSync();
  deepEqual(await sendWithTmpdir(temporary, ["one", "two"]), ["one", "two"]);
  deepEqual([...Deno.readDirSync(temporary)], []);
  Deno.removeSync(temporary);
});

Deno.test({
  name: "openUnixDatagrams() works when the directory for temporary files cannot be written",
  ignore: Deno.build.os !== "linux",
  fn: async () => deepEqual(await sendWithTmpdir("/nowhere", ["READY=1"]), ["READY=1"]),
});

Deno.test("openUnixDatagrams() also works with a stream socket, and reconnects", async () => {
  const folder = Deno.makeTempDirSync();
  const path = `${folder}/log`;
  const read = async (connection: Deno.Conn, length: number) => {
    const bytes = new Uint8Array(length);
    for (let at = 0; at < length;) at += (await connection.read(bytes.subarray(at)))!;
    return decode(bytes);
  };
  let daemon = Deno.listen({ transport: "unix", path });
  const sender = await openUnixDatagrams(path);
  let connection = await daemon.accept();
  sender.send(encode("one\n"));
  sender.send(encode("two\n"));
  equal(await read(connection, 8), "one\ntwo\n");
  connection.close();
  daemon.close();
  // Some versions of Deno remove the path themselves.
  if ([...Deno.readDirSync(folder)].length > 0) Deno.removeSync(path);
  sender.send(encode("lost\n"));
  await sender.drained();
  daemon = Deno.listen({ transport: "unix", path });
  sender.send(encode("three\n"));
  connection = await daemon.accept();
  equal(await read(connection, 6), "three\n");
  sender.close();
  equal(await connection.read(new Uint8Array(1)), null);
  connection.close();
  daemon.close();
  Deno.removeSync(folder, { recursive: true });
});

Deno.test("openUnixDatagrams() reports that nothing listens at the path", async () => {
  const fails = (path: string, cause: string) =>
    rejects(openUnixDatagrams(path), { name: "TransportError", message: `dial unixgram ${path}: ${cause}` });
  await fails("/nowhere/log", "no such file or directory");
  await fails(import.meta.filename!, "not a socket");
  const folder = Deno.makeTempDirSync();
  const path = `${folder}/log`;
  Deno.listenDatagram({ transport: "unixpacket", path }).close();
  await fails(path, "connection refused");
  Deno.removeSync(folder, { recursive: true });
});
