/** The hosts for a sequence. Their handlers get only the keys that the sequence needs. */
import { CONDITION, type HandlerSpec, type HostSpec, PREPARATION, WEB, WORKER } from "../world/host_spec.ts";
import { isOrder, type Step } from "./notation.ts";

export const NAME = "deploy";
/** It has no handler. */
export const LEADER = "lb";
/** It has a service of its own. */
const STAGING = "s";

/** Thousands of sequences run, so the agents do little besides their deployments. */
export const PROBE_MS = 10_000;
const QUIET = {
  probe_interval: `${PROBE_MS}ms`,
  log_level: "warn",
  dns_addr: undefined,
  retry_interval: "1s",
};
const QUICK_CHECK = { interval: "1s", threshold: 1 };

export function namesFiles(steps: readonly Step[]): boolean {
  return steps.filter(isOrder).some(({ app, env }) => (app ?? env) !== undefined);
}

export function takesFiles(steps: readonly Step[]): boolean {
  return namesFiles(steps) ||
    steps.filter(isOrder).some(({ kind, upto }) => kind === "restart" || upto === "0");
}

/** @returns the leader, these hosts, and those that join later. */
export function specsFor(names: readonly string[], steps: readonly Step[]): HostSpec[] {
  const late = steps.flatMap((step) => step.kind === "join" ? step.words : []);
  const handler: HandlerSpec = {
    command: "deploy",
    events: [`user:${NAME}`],
    retained: true,
    check_timeout: "2s",
    files: takesFiles(steps),
    ...steps.some(({ kind }) => kind === "only") && { only_if: CONDITION },
    ...steps.some((step) => isOrder(step) ? step.cannotBuild : step.kind === "nobuild") &&
      { prepare: PREPARATION },
  };
  const [kept] = steps.flatMap((step) => step.kind === "keep" ? step.words : []);
  // `serf app` recognizes an application by the names of its services.
  const prefix = steps.some(({ kind }) => kind === "restart") ? `${NAME}-` : "";
  const hosts = [...names, ...late].map((name) => ({
    name,
    copies: [name === STAGING ? WORKER : WEB].map((copy) => ({ ...copy, service: prefix + copy.service })),
    handlers: [handler],
    isLate: late.includes(name),
    options: { ...QUIET, ...kept && { files_versions_kept: Number(kept) } },
    checkOptions: QUICK_CHECK,
  }));
  return [{ name: LEADER, copies: [], handlers: [], options: QUIET }, ...hosts];
}
