import { listeningPorts } from "../../../lib/platform/listening_ports.ts";
import { deepEqual, equal, ok } from "../../support/assert.ts";

const HEAD =
  "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n";

function line(port: number, state: string): string {
  const hex = port.toString(16).toUpperCase().padStart(4, "0");
  return `   0: 0100007F:${hex} 00000000:0000 ${state} 00000000:00000000 00:00000000 00000000 0 0 1\n`;
}

async function portsOf(tables: Record<string, string>): Promise<number[] | undefined> {
  const directory = await Deno.makeTempDir();
  for (const [name, text] of Object.entries(tables)) {
    await Deno.writeTextFile(`${directory}/${name}`, HEAD + text);
  }
  const ports = await listeningPorts(directory);
  await Deno.remove(directory, { recursive: true });
  return ports && [...ports];
}

Deno.test("listeningPorts() has listeners and UDP sockets, but no connections", async () => {
  const tcp = line(80, "0A") + line(8080, "06");
  deepEqual(await portsOf({ tcp, udp: line(53, "07") }), [80, 53]);
  deepEqual(await portsOf({ tcp, udp: "", tcp6: line(443, "0A"), udp6: "" }), [80, 443]);
});

Deno.test("listeningPorts() returns undefined if it may have missed a port", async () => {
  equal(await portsOf({}), undefined);
  equal(await portsOf({ tcp: "", udp: line(53, "07").repeat(20_000) }), undefined);
  deepEqual(await portsOf({ tcp: line(80, "0A") + line(80, "01").repeat(20_000), udp: "" }), [80]);
});

Deno.test(
  "listeningPorts() finds a listener of this process",
  { ignore: Deno.build.os !== "linux" },
  async () => {
    using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    ok((await listeningPorts())!.has(listener.addr.port));
  },
);
