/** The DNS server: every query gets a reply that another implementation decodes, within the limits. */
import { decodeReply, encodeQuery } from "../../lab/dns_client.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { WireError } from "../../../lib/base/errors.ts";
import { isQuery } from "../../../lib/dns/query.ts";
import { Responder } from "../../../lib/dns/responder.ts";
import { Zone } from "../../../lib/dns/zone.ts";
import { deepEqual, ok } from "../../support/assert.ts";
import { FakeMembers } from "../../support/fakes/dns_members.ts";
import type { Target } from "../support/target.ts";

const OPTIONS = { dnsDomain: "serf", dnsTtlMs: 0 };
const BYTES_MAX = 700;

const QUESTIONS = [
  ["web1.node.serf", "A"],
  ["A.b.node.serf", "AAAA"],
  ["web.service.serf", "ANY"],
  ["_web._tcp.serf", "SRV"],
  ["shop.role.serf", "AAAA"],
  ["serf", "SOA"],
  [`${"a.".repeat(124)}serf`, "A"],
] as const;

export const DNS_TARGET: Target = {
  name: "DNS query",
  seeds: QUESTIONS.flatMap((
    [name, type],
  ) => [encodeQuery(name, type), encodeQuery(name, type, { udpPayloadSize: 4096 })]),
  words: [[0xc0, 0x0c], [0x3f], [0x40], [0], [1, 0x2e], [0, 1], [0, 0x21], [
    0,
    0,
    0x29,
    2,
    0,
    0,
    0,
    0,
    0,
    0,
    0,
  ]]
    .map((word) => Uint8Array.from(word)),
  refusals: [WireError],
  begin() {
    const members = new FakeMembers().addService(50).set("a.b", "::1", { role: "shop", web: "80" });
    const responder = new Responder(new Zone(members.serf, new SeededRandom(1, "dns")), () => false);
    return {
      decode(bytes, start, end) {
        const request = bytes.subarray(start, end);
        if (!isQuery(request)) throw new WireError("no query");
        let reply;
        let limited;
        try {
          limited = responder.answer(request, OPTIONS, request.length).bytes.length;
          reply = responder.answer(request, OPTIONS, BYTES_MAX);
        } catch (cause) {
          // The server catches nothing, so no error is a refusal here.
          throw new TypeError("the responder has thrown", { cause });
        }
        ok(limited <= request.length && reply.bytes.length <= BYTES_MAX, "the reply is too long");
        ok(!isQuery(reply.bytes), "the reply would get a reply");
        deepEqual([reply.bytes[0], reply.bytes[1]], [request[0], request[1]]);
        decodeReply(reply.bytes);
        if (reply.code === "FORMERR") throw new WireError("malformed");
        return reply.code;
      },
    };
  },
};
