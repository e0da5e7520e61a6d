/**
 * Suggests a fix based on the state of an application process. The state comes from the health check's `explain`
 * command.
 */
import type { ProcessState } from "../../app_contract/process_line.ts";
import { advise } from "../advice.ts";
import type { ReportIndex } from "../report_index.ts";
import type { ServiceCheck } from "../../report/service_checks.ts";
import { listNames } from "../../base/human_text.ts";
import type { HostFault } from "./host_faults.ts";

/** Unit names come from other members, so commands include only names that `serf app` could have created. */
const UNIT_NAME = /^[a-z][a-z0-9_-]*$/;

interface ToldProcess {
  readonly state: ProcessState;
  readonly unit: string;
}

/** If there are several processes, prefers one that is not running. */
export function processOf(checks: readonly ServiceCheck[]): ToldProcess | undefined {
  const told = checks.flatMap(({ tags, explanation }) => {
    const [unit = ""] = Object.keys(tags);
    const state = explanation?.process;
    return state !== undefined && UNIT_NAME.test(unit) ? { state, unit } : [];
  });
  return told.find(({ state }) => state !== "running") ?? told[0];
}

/** The advice lists every host where the process is in the same state. Undefined if no check reports a state. */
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
      return advise`Run \`systemctl enable --now ${unit}\` on ${hosts}, so that it also starts at boot.`;
    case "out-of-memory":
      return advise`Reduce the process's memory use, or raise \`MemoryMax\` on ${hosts} with \`systemctl edit ${unit}\`.`;
    case "killed":
      return advise`Find out what is killing the process on ${hosts}. \`journalctl -k\` shows whether the host ran out of memory.`;
    case "exited":
      return advise`Fix the error shown in the process's log on ${hosts}. ` +
        advise`If it still does not come back, run \`systemctl restart ${unit}\`.`;
    default:
      return advise`The process is running on ${hosts}, so check its log and its dependencies. ` +
        advise`If it is stuck, run \`systemctl restart ${unit}\`.`;
  }
}
