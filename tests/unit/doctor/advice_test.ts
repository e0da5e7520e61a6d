/** A member's name adds no command to the advice of a finding. */
import { doctorText } from "../../../lib/cli/diagnostics/doctor_text.ts";
import { diagnose } from "../../../lib/doctor/diagnose.ts";
import type { Facts, Finding } from "../../../lib/doctor/finding.ts";
import { deepEqual, ok } from "../../support/assert.ts";
import { factsOf, type Faults, noTcp, noUdp, NOW_MS } from "./fake_network.ts";

const ENDED: Faults = {
  udp: noUdp("c", "both"),
  tcp: (from, to) => from === "c" || to === "c" ? "connect: connection refused" : "",
  members: { c: { status: "failed" } },
};
const CUT: Faults = { udp: noUdp("c", "both"), tcp: noTcp("c", "both") };
const UNDECRYPTABLE = [{ address: "10.0.0.4:7946", isUnencrypted: false, packets: 3, atMs: NOW_MS }];

/** Faults whose advice names the member `c`. */
const FAULTS: readonly Faults[] = [
  ENDED,
  { ...CUT, members: { c: { status: "failed" } }, answeredBy: { c: "z" } },
  { ...CUT, members: { c: { seenFrom: "10.0.0.77:7946" } } },
  { udp: noUdp("c", "in") },
  { udp: noUdp("c", "out") },
  { udp: noUdp("c", "in"), tcp: noTcp("c", "in") },
  { tcp: noTcp("c", "in") },
  { tcp: noTcp("c", "out") },
  { udp: (from, to) => from === "c" || to === "c" ? 1_200 : 1_400 },
];

/** Diagnoses a cluster in which the member `c` has another name. */
function findingsWith(name: string, faults: Faults, self = "a"): Finding[] {
  const json = JSON.stringify(factsOf("abcde", self, faults));
  return diagnose(JSON.parse(json.replaceAll('"c"', () => JSON.stringify(name))) as Facts);
}

function commandsIn({ advice }: Finding): string[] {
  return advice.split("`").filter((_, index) => index % 2 === 1);
}

Deno.test("backticks in a member's name are escaped in advice, so the name cannot appear as a command", () => {
  const wrongKey = {
    udp: noUdp("d", "both"),
    tcp: noTcp("d", "both"),
    reports: { c: { keys: ["1234abcd"], undecryptable: UNDECRYPTABLE } },
  };
  const findings = [
    ...FAULTS.map((faults) => findingsWith("`reboot`", faults)[0]!),
    findingsWith("`reboot`", wrongKey, "c")[0]!,
  ];
  for (const finding of findings) {
    ok(finding.advice.includes("\\x60reboot\\x60"), `${finding.code}: ${finding.advice}`);
    deepEqual(commandsIn(finding).filter((command) => !command.startsWith("serf ")), [], finding.advice);
  }
});

Deno.test("doctorText() keeps a command in one line, at every width", () => {
  const findings = findingsWith("x$(touch ran) 1", ENDED);
  for (let width = 20; width <= 110; width++) {
    const text = doctorText({ writtenAtMs: NOW_MS, findings, links: {} }, width, (_, text) => text);
    ok(text.includes("`serf force-leave 'x$(touch ran) 1'`"), text);
  }
});
