/**
 * Implements `serf doctor -service`, which connects to a service's instances from this host, just as a client would.
 */
import { isConnectionRefused } from "../../base/error_kinds.ts";
import { advise } from "../../doctor/advice.ts";
import type { Diagnosis, Finding } from "../../doctor/finding.ts";
import type { MemberReport } from "../../report/report.ts";
import { unreachableCopyText } from "../../doctor/rules/services.ts";
import { type ListedCopy, servicesOf } from "../../report/services.ts";
import type { Platform } from "../../platform/platform.ts";
import { connectionFault } from "../../checks/probes.ts";
import { CommandFailure } from "../command.ts";

/** Long enough for Linux to send a connection's SYN packet three times. */
const CONNECT_MS = 3_500;
/** All copies are tested at once, and a process is often limited to 1024 open files. */
const COPIES_MAX = 512;

export interface CopyResults {
  readonly findings: readonly Finding[];
  /** Says how many copies were tried. */
  readonly summary: string;
}

/** @throws {CommandFailure} if no member has the service. */
export async function tryCopies(
  name: string,
  members: readonly MemberReport[],
  platform: Pick<Platform, "dialStream">,
): Promise<CopyResults> {
  const [service] = servicesOf(members, name).services;
  if (service === undefined) {
    throw new CommandFailure(`No member has the service '${name}'. Run 'serf services' to list the services`);
  }
  const tried = service.copies.filter(({ state, port }) => state === "passing" && port !== undefined).slice(
    0,
    COPIES_MAX,
  );
  const faults = await Promise.all(
    tried.map(({ address, port }) =>
      connectionFault({ host: address.replace(/^\[|\]$/g, ""), port: port! }, CONNECT_MS, platform)
    ),
  );
  const findings = tried.flatMap((copy, i) =>
    faults[i] === "" ? [] : unreachableCopy(name, copy, faults[i]!)
  );
  const reached = `This host has connected to ${
    tried.length - findings.length
  } of ${service.passing} published copies of ${name}.`;
  const rest = tried.length < service.passing
    ? ` It tries only copies whose tag is a port, and at most ${COPIES_MAX}.`
    : "";
  return { findings, summary: reached + rest };
}

/** If a member already reported its own copy as unreachable, keeps that finding, which has more detail. */
export function withCopyResults(diagnosis: Diagnosis, { findings, summary }: CopyResults): Diagnosis {
  const known = new Set(diagnosis.findings.map(({ text }) => text));
  return {
    ...diagnosis,
    findings: [...diagnosis.findings, ...findings.filter(({ text }) => !known.has(text))],
    remarks: [...diagnosis.remarks ?? [], { code: "service-tried", text: summary, members: [] }],
  };
}

function unreachableCopy(service: string, { member, address, port }: ListedCopy, fault: string): Finding {
  return {
    code: "service-unreachable",
    severity: "warning",
    text: unreachableCopyText(service, member, `${address}:${port}`),
    evidence: [`From this host: ${fault}.`],
    advice: isConnectionRefused(fault)
      ? advise`Configure the service to listen on TCP port ${port!} of ${address}. If it already does, a firewall is rejecting the connections.`
      : advise`Open TCP port ${port!} in the firewalls between this host and ${member}. If it is already open, the service is overloaded or the route is broken.`,
    members: [member],
  };
}
