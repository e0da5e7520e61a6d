/** The services of the cluster, and the copies of a member that have no tag. */
import { useMemo } from "preact/hooks";
import { SERVICE_TERM, termsOf } from "../lib/health/member_filter.ts";
import type { MemberReport } from "../lib/health/report.ts";
import { isDown, type Service, servicesOf, troubleText } from "../lib/health/services.ts";
import { toggleTag } from "./filter.ts";
import { Icon } from "./icons.tsx";

/** The icons of services, the worst first. */
const LEVELS = ["error", "warning", "left", "ok"] as const;

const COPY_TEXT = {
  failing: "fails",
  drained: "drained",
  unknown: "no result",
  standby: "stands by",
} as const;

interface ServicesProps {
  readonly members: readonly MemberReport[];
  readonly search: string;
  readonly onSearch: (search: string) => void;
}

/** One button for each service. A click shows only its members. */
export function Services({ members, search, onSearch }: ServicesProps) {
  const services = useMemo(() => {
    const rank = (service: Service) => LEVELS.indexOf(levelOf(service));
    return servicesOf(members).services.toSorted((a, b) => rank(a) - rank(b));
  }, [members]);
  if (services.length === 0) return null;
  return (
    <div class="services" role="group" aria-label="Services">
      {services.map((service) => (
        <button
          type="button"
          key={service.name}
          class={`is-${levelOf(service)}`}
          title={troubleText(service) || "All copies pass"}
          aria-pressed={termsOf(search).includes(SERVICE_TERM + service.name)}
          onClick={() => onSearch(toggleTag(search, SERVICE_TERM + service.name))}
        >
          <Icon name={levelOf(service)} /> <bdi>{service.name}</bdi>{" "}
          <b>{service.passing} of {service.total}</b>
        </button>
      ))}
    </div>
  );
}

/** The copies that do not pass. They have no tag, so nothing else would show them. */
export function MissingCopies({ member: { copies = [], status } }: { member: MemberReport }) {
  const counts = Map.groupBy(copies, ({ service }) => service);
  return (
    <>
      {status === "alive" && copies.map(({ service, value, state }) =>
        state !== "passing" && (
          <span class={`tag is-${state}`} key={`${service}=${value}`}>
            <bdi>{counts.get(service)!.length > 1 ? `${service}=${value}` : service}</bdi> {COPY_TEXT[state]}
          </span>
        )
      )}
    </>
  );
}

/** True if the member is alive, and all its services are drained. */
export function isDrained({ copies = [], status }: MemberReport): boolean {
  return status === "alive" && copies.length > 0 && copies.every(({ state }) => state === "drained");
}

function levelOf(service: Service): typeof LEVELS[number] {
  const has = (...states: string[]) => service.copies.some(({ state }) => states.includes(state));
  return isDown(service)
    ? "error"
    : has("failing", "down")
    ? "warning"
    : has("drained", "unknown")
    ? "left"
    : "ok";
}
