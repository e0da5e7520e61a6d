/**
 * Evaluates service health for `serf status`, `serf services`, `serf doctor` and the dashboard (see check-rules.md). The
 * overall status cannot be green if:
 * - a service instance is failing, or
 * - a host's latest attempt to install a retained version (one deployed with `-retain`) failed.
 */
import { compareBytewise } from "../base/go_text.ts";
import type { AgentReport } from "./report.ts";
import {
  type AbsentMember,
  clusterServices,
  type FailedRuns,
  type ListedCopy,
  type Service,
  type Services,
} from "./services.ts";
import { listNames } from "../base/human_text.ts";

/**
 * The health levels, worst first. `reduced` means that copies are missing on purpose. It is shown, but not as a
 * warning.
 */
export const LEVELS = ["down", "failing", "reduced", "ok"] as const;
export type Level = typeof LEVELS[number];

/** The level and wording for each condition of a copy or its member, worst first. */
const CONDITIONS = {
  failing: { level: "failing", one: "fails", several: "fail" },
  down: { level: "failing", one: "is down", several: "are down" },
  restarting: { level: "reduced", one: "restarts", several: "restart" },
  deploying: { level: "reduced", one: "deploys", several: "deploy" },
  drained: { level: "reduced", one: "is drained", several: "are drained" },
  unknown: { level: "reduced", one: "has no result yet", several: "have no result yet" },
  left: { level: "reduced", one: "has left", several: "have left" },
  standby: { level: "ok", one: "stands by", several: "stand by" },
  passing: { level: "ok", one: "passes", several: "pass" },
} as const;
export type Condition = keyof typeof CONDITIONS;

/** Either a copy, or an absent member that used to have copies. For an absent member, `value` is "". */
export interface Part extends Pick<ListedCopy, "member" | "value"> {
  readonly condition: Condition;
}

export interface ServiceState extends Service {
  readonly level: Level;
  readonly parts: readonly Part[];
  /** Such as `web1 fails, web2 is drained`; "" if all copies pass. */
  readonly trouble: string;
}

export interface ServicesState {
  /** By name. A service whose last member has just left has no copies. */
  readonly services: readonly ServiceState[];
  readonly failedRuns: readonly FailedRuns[];
  /** One sentence per problem, worst first. The status is shown as green only if this list is empty. */
  readonly problems: readonly string[];
}

/**
 * Caches the state per report, because several rules and every frame in watch mode need it. Computing it takes 0.1 s
 * for 10,000 members.
 */
const STATES = new WeakMap<AgentReport, ServicesState>();

/** Returns the state of the services as seen by the agent that wrote the report. */
export function stateIn(report: AgentReport): ServicesState {
  const state = STATES.get(report) ?? stateOf(clusterServices(report));
  STATES.set(report, state);
  return state;
}

export function stateOf({ services: present, absent = [], failedRuns = [] }: Services): ServicesState {
  const byName = new Map(present.map((service) => [service.name, service]));
  for (const name of absent.flatMap(({ services }) => services)) {
    if (!byName.has(name)) byName.set(name, { name, passing: 0, total: 0, copies: [] });
  }
  const services = [...byName.values()].sort((a, b) => compareBytewise(a.name, b.name))
    .map((service) => judged(service, absent.filter(({ services }) => services.includes(service.name))));
  const at = (level: Level) => services.filter((service) => service.level === level);
  const problems = [
    ...at("down").map(({ name }) => `The service ${name} is down.`),
    ...at("failing").map(({ name, parts }) =>
      `The service ${name} is degraded: ${textOf(parts.filter(isFault), parts)}.`
    ),
    ...failedRuns.map(failedRunsText),
  ];
  return { services, failedRuns, problems };
}

/** Such as `The last run of deploy has failed on web1.` */
export function failedRunsText({ name, members }: FailedRuns): string {
  return `The last run of ${name || "a retained event"} has failed on ${listNames(members)}.`;
}

export function partOf({ member, isRestarting }: AbsentMember): Part {
  return { member, value: "", condition: isRestarting ? "restarting" : "left" };
}

export function levelOf({ condition }: Pick<Part, "condition">): Level {
  return CONDITIONS[condition].level;
}

/**
 * Returns a summary such as `web1 fails, web2 is drained`. If a member's copies are in different conditions, each is
 * shown as `member:value`.
 */
export function textOf(parts: readonly Part[], all: readonly Part[] = parts): string {
  const byMember = Map.groupBy(all, ({ member }) => member);
  return Object.entries(CONDITIONS).flatMap(([condition, { one, several }]) => {
    const names = parts.filter((part) => part.condition === condition).map(({ member, value }) => {
      return byMember.get(member)!.every((part) => part.condition === condition)
        ? member
        : `${member}:${value}`;
    });
    const unique = [...new Set(names)];
    return unique.length === 0 ? [] : `${listNames(unique)} ${unique.length === 1 ? one : several}`;
  }).join(", ");
}

function judged(service: Service, absent: readonly AbsentMember[]): ServiceState {
  const away = new Set(absent.map(({ member }) => member));
  const parts: Part[] = [
    ...service.copies.filter(({ member }) => !away.has(member))
      .map(({ member, value, state, isAtWork }) =>
        ({ member, value, condition: isAtWork ? "deploying" : state }) as const
      ),
    ...absent.map(partOf),
  ];
  const trouble = textOf(parts.filter(({ condition }) => condition !== "passing"), parts);
  const worst = LEVELS.find((level) => parts.some((part) => levelOf(part) === level)) ?? "ok";
  // A standby copy counts as healthy only if another copy is passing.
  const isDown = service.passing === 0 && parts.some((part) => levelOf(part) !== "reduced");
  return { ...service, level: isDown ? "down" : worst, parts, trouble };
}

function isFault(part: Part): boolean {
  return levelOf(part) === "failing";
}
