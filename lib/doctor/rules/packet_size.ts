/**
 * Finds network links that deliver small UDP packets but drop large ones, because of an incorrect MTU or congestion.
 */
import type { Conclusion } from "../conclusion.ts";
import { losesUdp, type ReportIndex, type TestedLink } from "../report_index.ts";
import { advise } from "../advice.ts";
import { findOneWayCulprits } from "../culprits.ts";
import type { Finding } from "../finding.ts";
import { median } from "../../base/median.ts";
import { durationText, listNames } from "../../base/human_text.ts";
import { lateMembers } from "./late_answers.ts";
import { PACKET_SIZE_MIN } from "../../base/packet_sizes.ts";

/**
 * Packets are assumed to be queuing if the round-trip time exceeds three times the other links' median by this much.
 */
const QUEUED_MS = 10;

/**
 * Finds members and links that lose large UDP packets. Each ping tests only one direction, because its ack is small.
 */
export function droppedPackets(facts: ReportIndex): Conclusion {
  const answered = facts.steadyTests((test) => !losesUdp(test))
    .filter(({ udpMs }) => udpMs !== undefined);
  // Pings can overflow a busy process's socket buffer, and are then lost regardless of their size.
  const busy = lateMembers(facts, answered.filter(losesUdp).map(({ to }) => to));
  const isClear = (name: string) => !busy.has(name) && !facts.explained.limitedMembers.has(name);
  const tests = answered.filter(({ from, to }) => isClear(from) && isClear(to));
  const { inbound, outbound, rest } = findOneWayCulprits(
    tests.map((test) => ({ from: test.from, to: test.to, isOk: !losesUdp(test) })),
  );
  const aboutHosts = [...new Set([...inbound.keys(), ...outbound.keys()])].map((name) => {
    const host = facts.describe(name);
    const where = !inbound.has(name)
      ? `from ${host}`
      : outbound.has(name)
      ? `to and from ${host}`
      : `to ${host}`;
    const short = tests.filter((test) => losesUdp(test) && (test.to === name || test.from === name));
    return finding(facts, name, where, short);
  });
  // One direction can lose a packet by chance, so report a pair only if both directions lose large packets.
  const pairs = rest.filter(({ from, to }) =>
    from < to && rest.some((other) => other.from === to && other.to === from)
  );
  const aboutPairs = pairs.map(({ from, to }) => {
    const short = tests.filter((test) => [test.from, test.to].every((end) => end === from || end === to));
    return finding(facts, from, `between ${facts.describe(from)} and ${facts.describe(to)}`, short);
  });
  return { findings: [...aboutHosts, ...aboutPairs] };
}

/**
 * Creates the finding about lost packets.
 * @param short the tests in which small packets were answered, but large packets were not.
 */
function finding(facts: ReportIndex, name: string, where: string, short: readonly TestedLink[]): Finding {
  const sizes = short.map(({ udpBytes }) => udpBytes);
  const bytes = Math.min(...sizes);
  const peers = [...new Set(short.map(({ from, to }) => from === name ? to : from))];
  const roundTripMs = median(short.map(({ roundTripMs }) => roundTripMs));
  const elsewhere = facts.tests.filter(({ from, to }) => from !== name && to !== name);
  const isQueued = roundTripMs > 3 * median(elsewhere.map(({ roundTripMs }) => roundTripMs)) + QUEUED_MS;
  const evidence = [
    `This was measured between ${name} and ${listNames(peers)}. Round trips there take ${
      durationText(roundTripMs)
    }.`,
  ];
  // One irregular result may be chance, unless there are also signs of queuing.
  if (irregularCount(short) > (isQueued ? 0 : Math.max(1, short.length / 4))) {
    return {
      code: "packet-loss",
      severity: "warning",
      text:
        `Large UDP packets ${where} are being lost, but there is no fixed size limit: the link is probably saturated.`,
      evidence: [
        `The largest packet that got through was between ${bytes} and ${Math.max(...sizes)} bytes.`,
        ...evidence,
      ],
      advice: advise`Check what else is using the network on ${name}, and whether its bandwidth is limited.`,
      members: [name],
    };
  }
  return {
    code: "large-packets-dropped",
    severity: "error",
    text: `Large UDP packets ${where} are being lost: ${bytes} bytes pass, ${short[0]!.udpBytesMax} do not.`,
    evidence,
    advice:
      (isQueued ? "First check whether the link is saturated, because its round trips are long too. " : "") +
      sizeAdvice(name, bytes),
    members: [name],
  };
}

/**
 * Suggests fixing the MTU first, because lowering `packet_size` clears the finding while other services on the path
 * still hang. Agents don't know the interface's MTU. If it is already correct, the network is dropping fragments.
 */
function sizeAdvice(name: string, passingBytes: number): string {
  const network =
    advise`Set the MTU on ${name} to match the network, and allow fragments and ICMP through the firewall.`;
  if (passingBytes < PACKET_SIZE_MIN) return network;
  return `${network} If you cannot, set 'packet_size' to ${passingBytes} on all agents, and restart them. ` +
    "That helps only gossip, not other services on this path.";
}

/**
 * Counts the results that a wrong MTU does not explain. An MTU is a fixed limit: it is the same on all of a host's
 * links, or at least in both directions of a link. A full queue drops whichever packet does not fit at that moment.
 */
function irregularCount(short: readonly TestedLink[]): number {
  const usual = median(short.map(({ udpBytes }) => udpBytes));
  return short.filter(({ from, to, udpBytes }) =>
    udpBytes !== usual &&
    !short.some((back) => back.from === to && back.to === from && back.udpBytes === udpBytes)
  ).length;
}
