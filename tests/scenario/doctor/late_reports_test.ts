/** A host that is slow for a moment must not hide its problems from the doctor. */
import type { Machine } from "../../lab/doctor/machine.ts";
import { CONFIG_DIRECTORY } from "../../lab/doctor/machine.ts";
import { verdictOf } from "../../../lib/doctor/verdict.ts";
import { ANY_HOST, CutKind } from "../../../lib/sim/faults.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { codesOf, Site } from "./site.ts";

const FAULTS = {
  "error tcp-outbound-blocked n1": (site: Site, { host }: Machine) =>
    site.faults.cut(host, ANY_HOST, CutKind.handshakes),
  "warning start-would-fail n1": (_site: Site, { files }: Machine) =>
    files.set(`${CONFIG_DIRECTORY}/typo.json`, "{"),
};

/** When the pause begins, counted from the start of the diagnosis, and its length. */
const PAUSES = [[0, 600], [0, 1_700], [0, 2_900], [100, 1_200], [1_700, 1_700], [3_500, 1_700]];

for (const [expected, begin] of Object.entries(FAULTS)) {
  Deno.test(`doctor: it finds '${expected}' no matter when that host pauses`, async (test) => {
    for (const [afterMs, lengthMs] of PAUSES) {
      await test.step(`for ${lengthMs} ms after ${afterMs} ms`, async () => {
        const [site, n1] = await Site.start(4);
        begin(site, n1);
        site.later(afterMs, () => site.pause(n1, lengthMs));
        const diagnosis = await site.diagnose();
        deepEqual([codesOf(diagnosis), diagnosis.isIncomplete], [[expected], undefined]);
      });
    }
  });
}

Deno.test("doctor: it reports a possible problem if a pause makes a blocked port look like packet loss", async () => {
  const [site, n1] = await Site.start(4);
  FAULTS["error tcp-outbound-blocked n1"](site, n1);
  site.pause(n1, 2_600);
  const diagnosis = await site.diagnose();
  equal(verdictOf(diagnosis), "There may be a problem");
  match(diagnosis.notes[0], /link tests to and from n1/);
});

Deno.test("doctor: on a slow network, it has time for the report of a member whose UDP is blocked", async () => {
  const [site, n1] = await Site.start(6);
  site.faults.cut(n1.host, ANY_HOST, CutKind.datagrams);
  site.links.change({ delayMs: 420 }, () => true);
  await site.run(120_000);
  deepEqual((await site.codes()).filter((code) => code.includes("udp")), ["error udp-outbound-blocked n1"]);
});

/** @param edit returns undefined for the empty answer of an agent that gets too many requests. */
function editReports({ agent: { reporter } }: Machine, edit: (report) => object | undefined): void {
  const answer = reporter.answer.bind(reporter);
  reporter.answer = (request) => {
    const report = edit(JSON.parse(new TextDecoder().decode(answer(request))));
    return new TextEncoder().encode(JSON.stringify(report) ?? "");
  };
}

/** Makes the agent's test of its next start take this long. */
function delayTrial(site: Site, { agent: { inquiries } }: Machine, delayMs: number): void {
  const { tryStart } = inquiries;
  inquiries.tryStart = () => new Promise((resolve) => site.later(delayMs, resolve)).then(tryStart);
}

Deno.test("doctor: it waits for a host that is slow to read its configuration", async () => {
  const [site, n1] = await Site.start();
  FAULTS["warning start-would-fail n1"](site, n1);
  delayTrial(site, n1, 3_000);
  deepEqual(await site.codes(), ["warning start-would-fail n1"]);
});

Deno.test("doctor: it asks again if a host has had too many requests", async () => {
  const [site, n1] = await Site.start();
  const busyUntilMs = site.clock.nowMs() + 1_000;
  FAULTS["warning start-would-fail n1"](site, n1);
  editReports(n1, (report) => site.clock.nowMs() < busyUntilMs ? undefined : report);
  deepEqual(await site.codes(), ["warning start-would-fail n1"]);
});

const SILENCES = {
  "refuses all requests": (_site: Site, host: Machine) => editReports(host, () => undefined),
  "never finishes its tests": (site: Site, host: Machine) => delayTrial(site, host, 60_000),
};

for (const [title, begin] of Object.entries(SILENCES)) {
  Deno.test(`doctor: the result is incomplete if an agent ${title}`, async () => {
    const [site, n1, n2] = await Site.start();
    begin(site, n1);
    const diagnosis = await site.diagnose();
    deepEqual([diagnosis.isIncomplete, verdictOf(diagnosis)], [true, "The check was cut short"]);
    match(diagnosis.unchecked, /^n1 did not report in time/);
    equal(diagnosis.links.n2.length, 2, "the other links are still judged");
    n2.crash();
    deepEqual((await site.codes()).filter((code) => code.includes("process")), ["error process-ended n2"]);
  });
}

/** The hosts to reconfigure, and their new options. */
const REJECTIONS = {
  "error key-missing n0": ({ lb }: Site) => [[lb], { encrypt_verify_outgoing: false }],
  "error connection-rejected n0": ({ members }: Site) => [
    members.slice(1),
    { allowed_networks: ["10.0.0.2/31", "10.0.0.4/30", "10.0.0.8/32"] },
  ],
};

for (const [expected, mistakeOf] of Object.entries(REJECTIONS)) {
  Deno.test(`doctor: with '${expected}', the members that reject n0 are not reported as late`, async () => {
    // n0 suspects the others one by one, so it still lists most of them as alive during the diagnosis.
    const [site] = await Site.start(8, true);
    const [hosts, options] = mistakeOf(site);
    for (const host of hosts) host.configure(options);
    await Promise.all([...hosts.map(({ agent }) => agent.reload()), site.run(500)]);
    const diagnosis = await site.diagnose();
    deepEqual([codesOf(diagnosis)[0], diagnosis.isIncomplete], [expected, undefined]);
    match(diagnosis.unchecked, /^Services, .* were not checked/);
  });
}

Deno.test("doctor: a missing report makes the result incomplete, even if this host has an unrelated problem", async () => {
  const [site, n1] = await Site.start();
  FAULTS["warning start-would-fail n1"](site, site.lb);
  editReports(n1, () => undefined);
  const diagnosis = await site.diagnose();
  deepEqual([codesOf(diagnosis), diagnosis.isIncomplete], [["warning start-would-fail n0"], true]);
});

Deno.test("doctor: HashiCorp's agents and members that were not asked do not make the result incomplete", async () => {
  const [site, n1] = await Site.start(19);
  site.replaceByHashicorp(n1);
  await site.run(10_000);
  const { findings, isIncomplete, unchecked } = await site.diagnose();
  deepEqual([findings, isIncomplete], [[], undefined]);
  match(unchecked, /were not checked/);
});

Deno.test("doctor: it does not wait for link tests that other diagnoses requested", async () => {
  const [site, n1, n2, n3] = await Site.start(4);
  site.faults.cut(ANY_HOST, n3.host);
  const keepTesting = () => {
    void n2.agent.reporter.peers.askFor("n1", ["n3"]);
    site.later(300, keepTesting);
  };
  delayTrial(site, n1, 500);
  keepTesting();
  equal((await site.diagnose()).isIncomplete, undefined);
});
