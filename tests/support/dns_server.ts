/**
 * A DNS server for tests: `deno run -A dns_server.ts ADDRESS ZONE`. It answers on port 53, by UDP.
 *
 * ZONE is a JSON file with lists of records by name and type: `{"a.test A": ["10.0.0.2"]}`. It is read for each
 * question, so tests can replace it. They must do that with a rename.
 */
import { Buffer } from "node:buffer";
import dnsPacket from "dns-packet";

interface Question {
  readonly name: string;
  readonly type: string;
}

const [hostname, zone] = Deno.args as [string, string];
const socket = Deno.listenDatagram({ transport: "udp", hostname, port: 53 });
console.log("ready.");
for await (const [bytes, from] of socket) {
  const { id, questions } = dnsPacket.decode(Buffer.from(bytes)) as unknown as {
    id: number;
    questions: Question[];
  };
  const records = JSON.parse(await Deno.readTextFile(zone)) as Record<string, unknown[]>;
  const answers = questions.flatMap(({ name, type }) => {
    const data = records[`${name.toLowerCase()} ${type}`] ?? [];
    return data.map((entry) => ({ name, type, class: "IN", ttl: 300, data: entry }));
  });
  // The server treats every name as existing. If a name has no record of the requested type, the answer is empty.
  const flags = dnsPacket.AUTHORITATIVE_ANSWER;
  const packet = { type: "response", id, flags, questions, answers } as unknown as dnsPacket.Packet;
  await socket.send(dnsPacket.encode(packet), from);
}
