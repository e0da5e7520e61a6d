/** Recognizes an application whose port belongs to another program. No rollback or restart can fix that. */
import { listNames } from "../../base/human_text.ts";
import { portsOf } from "../../base/service_copy.ts";
import { TAKEN_PORT_TEXT } from "../../app_contract/taken_port.ts";
import type { ServiceCheck } from "../../report/service_checks.ts";
import { advise } from "../advice.ts";
import type { HostFault } from "../causes/host_faults.ts";
import type { Remedy } from "../causes/remedy.ts";
import type { ReportIndex } from "../report_index.ts";

/** When a port is taken, the process's main check often fails too. Keeps only the check that reports the cause. */
export function withoutEffectsOfTakenPorts(checks: readonly ServiceCheck[]): ServiceCheck[] {
  const taken = checks.filter(isTaken);
  const sharesTag = (a: ServiceCheck, b: ServiceCheck) =>
    Object.keys(a.tags).some((tag) => a.tags[tag] === b.tags[tag]);
  return checks.flatMap((check) => {
    if (!isTaken(check)) return taken.some((cause) => sharesTag(cause, check)) ? [] : check;
    const explanation = checks.find((other) => other.explanation && sharesTag(check, other))?.explanation;
    return { ...check, ...explanation && { explanation } };
  });
}

export function takenPortRemedy({ reports }: ReportIndex, { checks, run }: HostFault): Remedy | undefined {
  const [port] = takenPorts(checks);
  if (port === undefined) return undefined;
  const hosts = reports.filter(({ serviceChecks = [] }) => takenPorts(serviceChecks).includes(port));
  const names = listNames(hosts.map(({ name }) => name).sort());
  return {
    culprit: "host",
    reasons: [],
    advice: advise`Find that program with \`ss -ltnp sport = :${String(port)}\` on ${names}, and stop it. ` +
      "If it has a systemd unit, disable that too." + (run === undefined ? "" : " Then repeat the rollout.") +
      " If the program is a proxy for the application, add `-proxy` to the check's command instead, and reload the agent.",
  };
}

function isTaken({ status, reason }: ServiceCheck): boolean {
  return status === "failing" && reason.endsWith(TAKEN_PORT_TEXT);
}

function takenPorts(checks: readonly ServiceCheck[]): number[] {
  return checks.filter(isTaken).flatMap(({ tags }) => Object.values(tags).flatMap((value) => portsOf(value)));
}
