/**
 * Suggests a fix based on the state of an application process. The state comes from the health check's `explain`
 * command.
 */
import type { ProcessState } from "../../base/process_line.ts";
import { advise } from "../advice.ts";
import type { ReportIndex } from "../report_index.ts";
import type { ServiceCheck } from "../../report/service_checks.ts";
import { listNames } from "../../base/human_text.ts";
import type { HostFault } from "./host_faults.ts";

/** Another member has chosen the name, so only one that `serf app` can have made goes into a command. */
const UNIT_NAME = /^[a-z][a-z0-9_-]*$/;

interface ToldProcess {
  readonly state: ProcessState;
  readonly unit: string;
}

/** Of several processes, one that does not run well comes first. */
export function processOf(checks: readonly ServiceCheck[]): ToldProcess | undefined {
  const told = checks.flatMap(({ tags, explanation }) => {
    const [unit = ""] = Object.keys(tags);
    const state = explanation?.process;
    return state !== undefined && UNIT_NAME.test(unit) ? { state, unit } : [];
  });
  return told.find(({ state }) => state !== "running") ?? told[0];
}

/** The advice names all hosts on which the process is in that state. Undefined unless a check tells the state. */
export function processAdvice({ reports }: ReportIndex, { checks }: HostFault): string | undefined {
  const process = processOf(checks);
  if (process === undefined) return undefined;
  const isAlike = ({ tags, explanation, isExcused }: ServiceCheck) =>
    Object.hasOwn(tags, process.unit) && explanation?.process === process.state && !isExcused;
  const hosts = reports.filter(({ serviceChecks }) => serviceChecks?.some(isAlike)).map(({ name }) => name);
  return adviceFor(process, listNames(hosts.sort()));
}

function adviceFor({ state, unit }: ToldProcess, hosts: string): string {
  switch (state) {
    case "stopped":
      return advise`Run \`systemctl start ${unit}\` on ${hosts}.`;
    case "disabled":
      return advise`Run \`systemctl enable --now ${unit}\` on ${hosts}, so that it also starts at each boot.`;
    case "out-of-memory":
      return advise`Let it use less memory, or give it more on ${hosts}: \`systemctl edit ${unit}\` sets \`MemoryMax\`.`;
    case "killed":
      return advise`Find what kills it on ${hosts}. \`journalctl -k\` tells whether the host lacks memory.`;
    case "exited":
      return advise`Remove the cause that its log on ${hosts} shows. ` +
        advise`If the process does not return by itself then, run \`systemctl restart ${unit}\`.`;
    default:
      return advise`The process runs on ${hosts}, so look for the cause in its log, and in what it needs. ` +
        advise`If it hangs, run \`systemctl restart ${unit}\`.`;
  }
}
