/** The names of services: several ports, selection by tags, weights, and the fallback to failing copies. */
import { answersOf, decodeReply, encodeQuery } from "../../lab/dns_client.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import type { CopyState } from "../../../lib/base/service_copy.ts";
import { Responder } from "../../../lib/dns/responder.ts";
import { Zone } from "../../../lib/dns/zone.ts";
import { deepEqual, equal } from "../../support/assert.ts";
import { FakeMembers } from "../../support/fakes/dns_members.ts";

function serve(members: FakeMembers, dnsFallback = false, dnsAnswerLimit = 0) {
  const responder = new Responder(new Zone(members.serf, new SeededRandom(1, "dns")), () => false);
  const options = { dnsDomain: "serf", dnsTtlMs: 0, dnsFallback, dnsAnswerLimit };
  const ask = (name: string, type: string) =>
    decodeReply(responder.answer(encodeQuery(`${name}.serf`, type), options).bytes);
  return {
    ask,
    find: (name: string, type = "A") => answersOf(ask(name, type)).join(" ") || ask(name, type).rcode,
  };
}

const copy = (state: CopyState, value = "80", weight = 100) => ({ service: "web", value, state, weight });

function farm(): FakeMembers {
  return new FakeMembers()
    .set("a", "127.0.0.1", { env: "Prod", zone: "east", web: "5001;5002" })
    .set("b", "127.0.0.2", { env: "prod", zone: "west", web: "80" })
    .set("c", "127.0.0.3", { env: "test", zone: "east", web: "80" })
    .set("d", "127.0.0.4", { env: "prod", db: "5432" });
}

Deno.test("dns: an SRV answer lists every port of a service, under Consul-style names too", () => {
  const { find } = serve(farm());
  const all = "a.node.serf:5001 a.node.serf:5002 b.node.serf:80 c.node.serf:80";
  for (const name of ["_web._tcp", "web.service", "_web._tcp.service"]) equal(find(name, "SRV"), all, name);
  equal(find("web.service"), "127.0.0.1 127.0.0.2 127.0.0.3");
  deepEqual([find("_tcp.service"), find("_web._tcp.service")], ["NOERROR", "NOERROR"]);
  deepEqual([find("_mail._tcp.service", "SRV"), find("env.service", "SRV")], ["NXDOMAIN", "NOERROR"]);
});

Deno.test("dns: extra labels filter a service by tag value, unless the whole name is itself a service", () => {
  const members = farm();
  const { find } = serve(members);
  equal(find("prod.web.service"), "127.0.0.1 127.0.0.2");
  for (const name of ["east.prod.web.service", "prod.east.prod.web.service"]) equal(find(name), "127.0.0.1");
  for (const name of ["test.web.service", "_web._test.service"]) equal(find(name, "SRV"), "c.node.serf:80");
  equal(find("prod.web.service", "AAAA"), "NOERROR");
  for (const name of ["west.test.web.service", "env.web.service", "prod.mail.service"]) {
    equal(find(name), "NXDOMAIN");
  }
  members.set("e", "127.0.0.5", { "prod.web": "81", zone: "east" });
  deepEqual([find("prod.web.service"), find("east.prod.web.service")], ["127.0.0.5", "127.0.0.5"]);
  equal(find("prod.web.service", "SRV"), "e.node.serf:81");
});

Deno.test("dns: all SRV weights are 1 unless a copy sets its own weight", () => {
  const members = farm();
  const { ask } = serve(members);
  const weights = () =>
    ask("_web._tcp", "SRV").answers.map(({ data }) => (data as { weight: number }).weight).sort();
  deepEqual(weights(), [1, 1, 1, 1]);
  members.set("a", "127.0.0.1", { web: "5001;5002" }, "alive", [
    copy("passing", "5001", 5),
    copy("passing", "5002"),
  ]);
  deepEqual(weights(), [5 * 256, 25_600, 25_600, 25_600]);
  members.erase("a");
  deepEqual(weights(), [1, 1]);
});

Deno.test("dns: the fallback returns the failing copies of live members, but only if no copy is passing", () => {
  const members = new FakeMembers();
  const { find } = serve(members, true);
  for (const [i, state] of (["failing", "drained", "unknown", "standby"] as const).entries()) {
    members.set(state, `127.0.0.${i + 1}`, { env: "prod" }, "alive", [copy(state)]);
  }
  members.set("dead", "127.0.0.8", {}, "failed", [copy("failing")]);
  deepEqual([find("web.service"), find("_web._tcp", "SRV")], ["127.0.0.1", "failing.node.serf:80"]);
  deepEqual([find("80.web.tag"), serve(members).find("web.service")], ["NXDOMAIN", "NXDOMAIN"]);
  members.set("v6", "::1", { web: "80" }, "alive", [copy("passing")]);
  deepEqual([find("web.service"), find("_web._tcp", "SRV")], ["NOERROR", "v6.node.serf:80"]);
  equal(find("prod.web.service"), "127.0.0.1");
  members.erase("failing");
  equal(find("prod.web.service"), "NXDOMAIN");
});

Deno.test("dns: dns_answer_limit picks distinct addresses at random, and leaves SRV answers whole", () => {
  const members = farm().set("a2", "127.0.0.1", { web: "81" });
  const answersWith = (limit: number) => {
    const { find } = serve(members, false, limit);
    const answers = Array.from({ length: 60 }, () => find("web.service").replaceAll("127.0.0.", ""));
    return [...new Set(answers)].sort();
  };
  deepEqual([1, 2, 9].map(answersWith), [["1", "2", "3"], ["1 2", "1 3", "2 3"], ["1 2 3"]]);
  const { ask } = serve(members, false, 1);
  equal(ask("web.service", "A").flag_tc, false, "a client would retry over TCP");
  const { answers, additionals } = ask("web.service", "SRV");
  deepEqual([answers.length, additionals.length], [5, 4]);
});

Deno.test("dns: dns_answer_limit also applies to AAAA and ANY", () => {
  const members = new FakeMembers().set("a", "fd00::1", { web: "80" }).set("b", "fd00::2", { web: "80" });
  for (const type of ["AAAA", "ANY"]) {
    equal(serve(members, false, 1).ask("web.service", type).answers.length, 1);
  }
});
