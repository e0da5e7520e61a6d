/** The answers of the DNS server, as another implementation decodes them. */
import { answersOf, decodeReply, type DnsReply, encodeQuery } from "../../lab/dns_client.ts";
import { parseIp, toV4Mapped } from "../../../lib/base/address.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { Responder } from "../../../lib/dns/responder.ts";
import { Zone } from "../../../lib/dns/zone.ts";
import { deepEqual, equal, ok } from "../../support/assert.ts";
import { fc } from "../../support/property.ts";
import { FakeMembers } from "../../support/fakes/dns_members.ts";

function serve(members: FakeMembers, { dnsDomain = "serf", dnsTtlMs = 0, entriesMax = 1e6 } = {}) {
  const zone = new Zone(members.serf, new SeededRandom(1, "dns"), entriesMax);
  const responder = new Responder(zone, () => false);
  const raw = (query: Uint8Array, bytesMax?: number) =>
    responder.answer(query, { dnsDomain, dnsTtlMs }, bytesMax).bytes;
  const ask = (name: string, type = "A") => decodeReply(raw(encodeQuery(name, type)));
  /** The data of the answer, or the response code if there is none. */
  const find = (name: string, type = "A") => outcomeOf(ask(name, type));
  return { zone, raw, ask, find };
}

function outcomeOf(reply: DnsReply): string {
  return answersOf(reply).join(" ") || reply.rcode;
}

function shop(): FakeMembers {
  return new FakeMembers()
    .set("web1", "127.0.0.1", { role: "shop", zone: "east", web: "8080" })
    .set("web2", toV4Mapped(parseIp("127.0.0.2")!), { role: "shop", zone: "west", web: "9090" })
    .set("web3", "::1", { role: "shop", zone: "east", web: "yes" })
    .set("db.example.com", "127.0.0.4", { role: "db", zone: "east", version: "1.2.3" });
}

Deno.test("dns: the names of members, tags and services resolve, regardless of case", () => {
  const { find, ask } = serve(shop());
  equal(find("web1.node.serf"), "127.0.0.1");
  equal(find("web2.node.serf"), "127.0.0.2");
  equal(find("web3.node.serf", "AAAA"), "::1");
  equal(find("db.example.com.node.serf"), "127.0.0.4");
  equal(find("east.zone.tag.serf"), "127.0.0.1 127.0.0.4");
  equal(find("east.zone.tag.serf", "AAAA"), "::1");
  equal(find("1.2.3.version.tag.serf"), "127.0.0.4");
  equal(find("shop.role.serf"), "127.0.0.1 127.0.0.2");
  equal(find("shop.role.tag.serf"), "127.0.0.1 127.0.0.2");
  equal(find("web.service.serf"), "127.0.0.1 127.0.0.2");
  equal(find("web.service.serf", "ANY"), "127.0.0.1 127.0.0.2");
  equal(find("web3.node.serf", "ANY"), "::1");
  const reply = ask("wEb1.NoDe.SeRf");
  deepEqual([reply.id, reply.flag_aa, reply.flag_rd, reply.flag_ra, reply.flag_tc], [
    4711,
    true,
    true,
    false,
    false,
  ]);
  deepEqual([reply.questions[0]!.name, reply.answers[0]!.name], ["wEb1.NoDe.SeRf", "wEb1.NoDe.SeRf"]);
  equal(reply.answers[0]!.ttl, 0);
});

Deno.test("dns: an SRV answer lists the members whose tag value is a port, along with their addresses", () => {
  const members = shop().set("v6", "::1", { web: "65535" });
  for (const value of ["", "0", "65536", "080", "80 ", "-1", "8e1", "80\n"]) {
    members.set(`odd${members.membersRevision}`, "127.0.0.9", { web: value });
  }
  const reply = serve(members).ask("_web._tcp.serf", "SRV");
  equal(outcomeOf(reply), "v6.node.serf:65535 web1.node.serf:8080 web2.node.serf:9090");
  deepEqual(reply.additionals.map(({ name, data }) => `${name} ${data}`).sort(), [
    "v6.node.serf ::1",
    "web1.node.serf 127.0.0.1",
    "web2.node.serf 127.0.0.2",
  ]);
});

Deno.test("dns: an SRV record points to an addr name if the member's name is ambiguous or not a valid host name", () => {
  const names = [
    "with space",
    "caf\u00e9",
    "a..b",
    "-a",
    "x".repeat(64),
    "Twin",
    "twin",
    `${"a.".repeat(122)}a`,
  ];
  const members = new FakeMembers();
  names.forEach((name, i) => members.set(name, `127.0.0.${i}`, { web: `${8000 + i}` }));
  const { find } = serve(members);
  equal(find("_web._tcp.serf", "SRV"), names.map((_, i) => `7f00000${i}.addr.serf:${8000 + i}`).join(" "));
  names.forEach((_, i) => equal(find(`7f00000${i}.addr.serf`), `127.0.0.${i}`));
  equal(find("7f0000ff.addr.serf"), "NXDOMAIN");
  equal(find("twin.node.serf"), "127.0.0.5 127.0.0.6");
  members.erase("twin");
  ok(find("_web._tcp.serf", "SRV").includes("twin.node.serf:8005"));
});

Deno.test("dns: tag values with spaces or non-ASCII bytes match byte for byte, so similar values stay distinct", () => {
  const members = new FakeMembers()
    .set("a", "127.0.0.1", {
      zone: "US East",
      city: "\u6771\u4eac",
      word: "\u00c9",
      long: "x".repeat(64),
      empty: "",
    })
    .set("b", "127.0.0.2", { zone: "us-east", city: "\u5927\u962a", word: "\u00e9", raw: "\udcff" });
  const { find, raw } = serve(members);
  equal(find("us east.zone.tag.serf"), "127.0.0.1");
  equal(find("us-east.zone.tag.serf"), "127.0.0.2");
  equal(find("\u6771\u4eac.city.tag.serf"), "127.0.0.1");
  equal(find("\u00e9.word.tag.serf"), "127.0.0.2");
  equal(find(`${"x".repeat(63)}.long.tag.serf`), "NXDOMAIN");
  equal(find("long.service.serf"), "127.0.0.1");
  equal(find("empty.service.serf"), "127.0.0.1");
  const invalid = encodeQuery("?.raw.tag.serf").with(13, 0xff);
  const reply = raw(invalid);
  deepEqual(reply.slice(12, invalid.length), invalid.slice(12));
  equal(outcomeOf(decodeReply(reply)), "127.0.0.2");
  // A dot inside of a label separates nothing.
  equal(decodeReply(raw(encodeQuery("a_node.serf").with(14, 0x2e))).rcode, "NXDOMAIN");
  equal(decodeReply(raw(encodeQuery("a_serf").with(14, 0x2e))).rcode, "REFUSED");
});

Deno.test("dns: a name with only subdomains or other record types gets an empty answer, and an unknown name gets NXDOMAIN", () => {
  const { ask } = serve(shop(), { dnsTtlMs: 7_900 });
  const empty = [
    "",
    "node.",
    "role.",
    "tag.",
    "role.tag.",
    "zone.tag.",
    "service.",
    "_tcp.",
    "com.node.",
    "web3.node.",
  ];
  const missing = [
    "web9.node.",
    "x.web1.node.",
    "north.zone.tag.",
    "east.zone.",
    "x.tag.",
    "_zone._tcp.",
    "web.",
  ];
  for (const name of [...empty, "3.version.tag.", "_web._tcp.", ...missing]) {
    const { rcode, answers, authorities, flag_aa } = ask(`${name}serf`);
    deepEqual([rcode, answers, flag_aa], [missing.includes(name) ? "NXDOMAIN" : "NOERROR", [], true], name);
    const soa = authorities.map((
      { name, type, ttl, data },
    ) => [name, type, ttl, (data as { minimum: number }).minimum]);
    deepEqual(soa, [["serf", "SOA", 7, 7]], name);
  }
  equal(outcomeOf(ask("web1.node.serf", "TXT")), "NOERROR");
  equal(ask("web1.node.serf").answers[0]!.ttl, 7);
  equal(ask("serf", "SOA").answers[0]!.type, "SOA");
  equal(serve(new FakeMembers()).find("role.serf"), "NOERROR");
});

Deno.test("dns: other domains, classes and operations are refused", () => {
  const { find, raw, ask } = serve(shop(), { dnsDomain: "cluster.test" });
  equal(find("_web._tcp.cluster.test", "SRV"), "web1.node.cluster.test:8080 web2.node.cluster.test:9090");
  equal(ask("x.cluster.test").authorities[0]!.name, "cluster.test");
  for (
    const name of [
      "web1.node.serf",
      "test",
      ".",
      "xcluster.test",
      "cluster.test.example",
      "1.0.0.127.in-addr.arpa",
    ]
  ) {
    const reply = ask(name);
    deepEqual([reply.rcode, reply.flag_aa, reply.authorities], ["REFUSED", false, []], name);
  }
  for (const type of ["AXFR", "IXFR"]) equal(find("cluster.test", type), "REFUSED");
  const query = encodeQuery("web1.node.cluster.test");
  equal(decodeReply(raw(query.with(-1, 3))).rcode, "REFUSED");
  equal(decodeReply(raw(query.with(2, 5 << 3))).rcode, "NOTIMP");
});

Deno.test("dns: a malformed query gets FORMERR, and a later version of EDNS gets BADVERS", () => {
  const { raw } = serve(shop());
  const query = encodeQuery("web1.node.serf", "A", { udpPayloadSize: 1232 });
  const malformed = [
    ...Array.from({ length: query.length - 12 }, (_, i) => query.slice(0, 12 + i)),
    query.with(5, 0),
    query.with(5, 2),
    query.with(12, 0xc0).with(13, 12),
    query.with(-1, 1),
    Uint8Array.of(...query, ...query.slice(-11)).with(11, 2),
    encodeQuery(`${"a.".repeat(125)}serf`),
  ];
  for (const bytes of malformed) deepEqual([...raw(bytes)], [0x12, 0x67, 0x81, 1, 0, 0, 0, 0, 0, 0, 0, 0]);
  equal(decodeReply(raw(encodeQuery(`a${"a.".repeat(124)}serf`))).rcode, "NXDOMAIN");
  const later = decodeReply(raw(encodeQuery("web1.node.serf", "A", { ednsVersion: 1, flags: 0x8000 })));
  deepEqual([later.answers, later.additionals[0]!.extendedRcode, later.additionals[0]!.flag_do], [
    [],
    1,
    true,
  ]);
});

Deno.test("dns: suspected members are returned only as a last resort, and members that left or failed are never returned", () => {
  const members = shop();
  const { find } = serve(members);
  members.suspected.add("web1");
  equal(find("web.service.serf"), "127.0.0.2");
  equal(find("_web._tcp.serf", "SRV"), "web2.node.serf:9090");
  equal(find("web1.node.serf"), "127.0.0.1");
  members.suspected.add("web2");
  equal(find("web.service.serf"), "127.0.0.1 127.0.0.2", "web3 is of no use to a client with IPv4");
  for (const status of ["leaving", "left", "failed"] as const) {
    members.set("web2", "127.0.0.2", { web: "9090" }, status).suspected.delete("web2");
    equal(find("web.service.serf"), "127.0.0.1");
    equal(find("web2.node.serf"), "NXDOMAIN");
  }
});

Deno.test("dns: every order of the answer is equally likely, and members on one host have one record", () => {
  const { ask } = serve(new FakeMembers().addService(3));
  const orders = Map.groupBy(
    Array.from({ length: 600 }),
    () => ask("web.service.serf").answers.map(({ data }) => data).join(),
  );
  equal(orders.size, 6);
  for (const { length } of orders.values()) ok(length > 60 && length < 140, `${length}`);
  const { find } = serve(
    new FakeMembers().set("a 1", "127.0.0.1", { web: "80" }).set("a 2", "127.0.0.1", { web: "80" }),
  );
  equal(find("web.service.serf"), "127.0.0.1");
  equal(find("_web._tcp.serf", "SRV"), "7f000001.addr.serf:80");
});

Deno.test("dns: a reply fits the limits of client and server, and is marked as truncated only if a record is missing", () => {
  const members = new FakeMembers();
  const { raw } = serve(members);
  const limits = [[undefined, 1232, 512], [100, 1232, 512], [700, 1232, 700], [4096, 1232, 1232], [
    512,
    undefined,
    65535,
  ]];
  for (const count of [1, 13, 14, 29, 30, 74, 75, 300]) {
    members.addService(count);
    for (const [udpPayloadSize, serverBytes, bytesMax] of limits) {
      for (const [name, type] of [["web.service.serf", "A"], ["_web._tcp.serf", "SRV"]] as const) {
        const bytes = raw(
          encodeQuery(name, type, udpPayloadSize ? { udpPayloadSize } : undefined),
          serverBytes,
        );
        const reply = decodeReply(bytes);
        const what = `${count} ${type} in ${bytesMax}`;
        ok(bytes.length <= bytesMax!, what);
        equal(reply.flag_tc, new Set(answersOf(reply)).size < count, what);
        ok(!reply.flag_tc || bytes.length > bytesMax! - 40, what);
        equal(reply.additionals.some(({ type }) => type === "OPT"), udpPayloadSize !== undefined, what);
      }
    }
  }
});

Deno.test("dns: an answer that is too large even for TCP is truncated, and a large SRV answer has the right addresses", () => {
  const { ask } = serve(new FakeMembers().addService(4_200));
  const { answers, flag_tc } = ask("web.service.serf");
  deepEqual([answers.length, flag_tc], [4_093, true]);
  // A compression pointer reaches only the first 16 KiB.
  const services = serve(new FakeMembers().addService(700)).ask("_web._tcp.serf", "SRV");
  deepEqual([services.answers.length, services.flag_tc], [700, false]);
  ok(services.additionals.length > 400);
  for (const { name, data } of services.additionals) {
    const [, , high, low] = `${data}`.split(".").map(Number);
    equal(name, `web${high! * 256 + low!}.node.serf`);
  }
});

Deno.test("dns: a full zone leaves out new members, and takes them in when there is room", () => {
  const members = new FakeMembers().addService(10);
  const { find, zone } = serve(members, { entriesMax: 50 });
  equal(find("web0.node.serf"), "127.1.0.0");
  equal(find("web9.node.serf"), "NXDOMAIN");
  ok(zone.leftOut > 0);
  for (let i = 0; i < 8; i++) members.erase(`web${i}`);
  equal(find("web9.node.serf"), "127.1.0.9");
  equal(zone.leftOut, 0);
});

Deno.test("dns: after any sequence of member changes, the answers match those of a newly started server", async () => {
  const word = fc.constantFrom("a", "A", "b", "a.b", "80", "");
  const tags = fc.dictionary(
    fc.constantFrom("a", "A", "b", "a.b", "role"),
    fc.oneof(word, fc.constantFrom("81", "80,81")),
  );
  const change = fc.tuple(
    word,
    fc.constantFrom("127.0.0.1", "127.0.0.2", "::1"),
    tags,
    fc.constantFrom("alive", "alive", "failed", null),
    // A small budget leaves the update unfinished until after the next change.
    fc.constantFrom(0, 1, 8, 20, Infinity),
    // With this many others like it, a name has a long list of records.
    fc.constantFrom(0, 0, 3, 12),
  );
  const names = ["a", "b", "a.b", "a.a.b", "80.a", "_a", "7f000001"]
    .flatMap((name) =>
      ["node", "tag", "role", "service", "_tcp", "addr"].map((branch) => `${name}.${branch}.serf`)
    );
  await fc.assert(
    fc.property(fc.array(change), (changes) => {
      const members = new FakeMembers();
      const old = serve(members);
      for (const [name, ip, tags, status, budget, others] of changes) {
        for (const each of [name, ...Array.from({ length: others }, (_, i) => `other${i}`)]) {
          if (status === null) members.erase(each);
          else members.set(each, ip, tags, status);
        }
        old.zone.refresh(budget);
      }
      const fresh = serve(members);
      for (const name of names) equal(old.find(name, "ANY"), fresh.find(name, "ANY"), name);
    }),
    { numRuns: 300 },
  );
});
