/**
 * Shows the cluster's services. Also lists each member's unavailable service instances, which are not visible in the
 * member's tags.
 */
import { SERVICE_TERM, termsOf } from "../report/member_filter.ts";
import type { MemberReport } from "../report/report.ts";
import { type Level, levelOf, LEVELS, type Part, type ServiceState } from "../report/service_state.ts";
import { toggleTag } from "./filter.ts";
import { numberText } from "./format.ts";
import { Icon, type IconName } from "./icons.tsx";
import { useFirst } from "./use_first.tsx";
import { Sentence } from "./visible_text.tsx";

/** The number of services that the page shows until the user asks for all. */
const SHOWN_MAX = 8;
/** With up to this many copies, a service's bar has one segment per copy. */
const PIECES_MAX = 24;

const ICONS: Readonly<Record<Level, IconName>> = {
  down: "error",
  failing: "warning",
  reduced: "leave",
  ok: "ok",
};

const COPY_TEXT = {
  failing: "failing",
  drained: "drained",
  unknown: "no result",
  standby: "standby",
} as const;

interface ServicesProps {
  readonly services: readonly ServiceState[];
  /** Why the agent may not have heard of a failure yet, or "". */
  readonly doubt: string;
  readonly search: string;
  readonly onSearch: (search: string) => void;
}

/** Shows one button per service, worst first. Clicking a button filters the members by that service. */
export function Services({ services, doubt, search, onSearch }: ServicesProps) {
  const sorted = services.toSorted((a, b) => LEVELS.indexOf(a.level) - LEVELS.indexOf(b.level));
  const [shown, more] = useFirst(sorted, SHOWN_MAX, "service");
  if (services.length === 0) return null;
  return (
    <section class="services" aria-label="Services">
      <div class="list">
        {shown.map((service) => (
          <button
            type="button"
            key={service.name}
            class={`service is-${service.level}${doubt && service.level === "ok" ? " is-unsure" : ""}`}
            aria-pressed={termsOf(search).includes(SERVICE_TERM + service.name)}
            onClick={() => onSearch(toggleTag(search, SERVICE_TERM + service.name))}
          >
            <span class="head">
              <Icon name={iconOf(service, doubt)} /> <bdi>{service.name}</bdi>{" "}
              <b>{numberText(service.passing)} of {numberText(service.total)}</b>
            </span>
            <Bar service={service} />
            <span class="trouble">
              <Sentence text={troubleOf(service, doubt)} />
            </span>
          </button>
        ))}
      </div>
      {more}
    </section>
  );
}

function iconOf({ level, parts }: ServiceState, doubt: string): IconName {
  if (level === "ok" && doubt !== "") return "running";
  const isAtWork = parts.some(({ condition }) => condition === "deploying" || condition === "restarting");
  return level === "reduced" && isAtWork ? "running" : ICONS[level];
}

function troubleOf({ level, trouble }: ServiceState, doubt: string): string {
  return level === "down"
    ? `No healthy copies: ${trouble}`
    : trouble || (doubt ? "May be out of date" : "All copies are healthy");
}

/** Draws the same copies that the adjacent count includes, so members that left get no segment. */
function Bar({ service: { copies, parts } }: { service: ServiceState }) {
  const keyOf = ({ member, value }: Pick<Part, "member" | "value">) => `${value} ${member}`;
  const failing = new Set(parts.filter((part) => levelOf(part) === "failing").map(keyOf));
  const kinds = copies.map((copy) =>
    copy.state === "passing" ? "passing" : failing.has(keyOf(copy)) ? "failing" : "away"
  );
  const pieces = ["passing", "away", "failing"].flatMap((kind) => {
    const { length } = kinds.filter((each) => each === kind);
    if (copies.length <= PIECES_MAX) return Array.from({ length }, () => ({ kind, size: 1 }));
    return length === 0 ? [] : [{ kind, size: length }];
  });
  return (
    <span class="bar" aria-hidden="true">
      {pieces.map(({ kind, size }, index) => (
        <i
          key={index}
          class={`is-${kind}`}
          style={{ flexGrow: size }}
        />
      ))}
    </span>
  );
}

/** The copies that do not pass. They have no tag, so nothing else would show them. */
export function MissingCopies({ member }: { member: MemberReport }) {
  return (
    <>
      {missingCopiesOf(member).map(({ key, name, state, text }) => (
        <span class={`tag is-${state}`} key={key}>
          <bdi>{name}</bdi> {text}
        </span>
      ))}
    </>
  );
}

export function missingCopiesOf({ copies = [], status }: MemberReport) {
  const counts = Map.groupBy(copies, ({ service }) => service);
  return copies.flatMap(({ service, value, state, isAtWork }) => {
    if (status !== "alive" || state === "passing") return [];
    const key = `${service}=${value}`;
    const name = counts.get(service)!.length > 1 ? key : service;
    return {
      key,
      name,
      state: isAtWork ? "drained" : state,
      text: isAtWork ? "deploying" : COPY_TEXT[state],
    };
  });
}

/** True if the member is alive, and an operator has drained all its services. */
export function isDrained({ copies = [], status }: MemberReport): boolean {
  return status === "alive" && copies.length > 0 &&
    copies.every(({ state, isAtWork }) => state === "drained" && !isAtWork);
}

/** True if gossip reports a failing copy or a failed run on this member. A diagnosis takes longer to find these. */
export function isBroken({ copies = [], failedRuns = [], status }: MemberReport): boolean {
  const fails = copies.some(({ state, isAtWork }) => state === "failing" && !isAtWork);
  return status === "alive" && (fails || failedRuns.length > 0);
}
