/// <reference lib="dom" />
/// <reference lib="dom.iterable" />
/** The dashboard: one page that an operator leaves open. scripts/executable/dashboard.ts builds it as one HTML file. */
import { render } from "preact";
import { useCallback, useEffect, useMemo, useState } from "preact/hooks";
import { printableLine } from "../lib/base/printable.ts";
import { encryptionOf, type EncryptionState } from "../lib/health/encryption.ts";
import { filterMembers } from "../lib/health/member_filter.ts";
import { useView } from "./address.ts";
import { ClusterFeed, type ClusterState, INITIAL } from "./cluster.ts";
import { Deployments } from "./deployments.tsx";
import { problemsOf } from "./filter.ts";
import { Findings } from "./findings.tsx";
import { clockText } from "./format.ts";
import { Icon } from "./icons.tsx";
import { Login } from "./login.tsx";
import { ClusterMap } from "./map.tsx";
import { Member } from "./member.tsx";
import { Members } from "./members.tsx";
import { Timeline } from "./timeline.tsx";
import { hasDeployments, useDeployed } from "./use_deployed.ts";
import { escapeAllText } from "./visible_text.tsx";

/** The interval at which the page updates durations such as `12 min`. */
const TICK_MS = 10_000;
/** A member must be selected for this time before the page requests the member's history. */
const SELECTION_MS = 150;
/** The parts of the page. A narrow screen shows one at a time. */
const PANES = ["Members", "Versions", "Timeline", "Map"] as const;

function App() {
  const [state, setState] = useState(INITIAL);
  const cluster = useMemo(() => new ClusterFeed(setState), []);
  const signal = useMemo(() => new AbortController().signal, []);
  useEffect(() => void cluster.follow(signal), []);
  const now = useNow(state);
  const isOld = state.link === "lost";
  if (state.link === "locked") {
    return <Login error={state.linkError} onToken={(token) => void cluster.unlock(token, signal)} />;
  }
  if (state.self === undefined) return <Header state={state} />;
  return <Dashboard cluster={cluster} state={state} isOld={isOld} nowMs={isOld ? state.lostAtMs : now} />;
}

interface DashboardProps {
  readonly cluster: ClusterFeed;
  readonly state: ClusterState;
  /** True if the connection to the agent is lost. */
  readonly isOld: boolean;
  /** The time at which the state was current. Durations such as `12 min` are measured up to this time. */
  readonly nowMs: number;
}

function Dashboard({ cluster, state, isOld, nowMs }: DashboardProps) {
  const [chosenPane, setPane] = useState<typeof PANES[number]>("Members");
  const survey = useDeployed(state.link === "live", state.members.size);
  const hasVersions = hasDeployments(survey, state.self);
  const panes = PANES.filter((each) => each !== "Versions" || hasVersions);
  const pane = panes.includes(chosenPane) ? chosenPane : "Members";
  const [{ member: selected, status, search }, show] = useView();
  const members = useMemo(() => [...state.members.values()], [state.members]);
  const matching = useMemo(() => {
    return new Set(filterMembers(members, search, status).map(({ name }) => name));
  }, [members, search, status]);
  const select = useCallback((member: string) => show({ member }), []);
  useEffect(() => {
    if (selected === "") return;
    // Wait before the request, because an arrow key that is held down selects many members in a second.
    const timer = setTimeout(() => void cluster.reload(selected), SELECTION_MS);
    return () => clearTimeout(timer);
  }, [selected]);
  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent) => event.key === "Escape" && select("");
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, []);
  const findings = state.diagnosis?.findings ?? [];
  const problems = useMemo(() => problemsOf(findings), [state.diagnosis]);
  useEffect(() => {
    const count = findings.length > 0 ? `(${findings.length}) ` : "";
    document.title = `${isOld ? "Disconnected: " : count}${printableLine(state.self?.name ?? "")} - Serf`;
  }, [isOld, findings.length, state.self?.name]);
  return (
    <div class={isOld ? "page is-old" : "page"} data-pane={pane}>
      <Header state={state} />
      <Findings cluster={state} nowMs={nowMs} onCheck={() => void cluster.check()} onMember={select} />
      <nav>
        {panes.map((each) => (
          <button
            type="button"
            key={each}
            aria-pressed={pane === each}
            onClick={() => setPane(each)}
          >
            {each}
          </button>
        ))}
      </nav>
      <main class={hasVersions ? "has-deployments" : ""}>
        <Members
          {...{ members, problems, nowMs, search, status, selected }}
          onSearch={(search) => show({ search })}
          onStatus={(status) => show({ status })}
          onSelect={select}
        />
        {selected !== "" && (
          <Member
            name={selected}
            member={state.members.get(selected)}
            findings={findings}
            activities={state.activities}
            nowMs={nowMs}
            onClose={() => select("")}
          />
        )}
        {hasVersions && <Deployments survey={survey} nowMs={nowMs} onMember={select} />}
        <ClusterMap
          coordinates={state.coordinates}
          members={state.members}
          matching={matching}
          self={state.self?.name ?? ""}
          onMember={select}
        />
        <Timeline activities={state.activities} nowMs={nowMs} onMember={select} />
      </main>
    </div>
  );
}

const LINK_TEXT: Readonly<Record<ClusterState["link"], string>> = {
  connecting: "Connecting\u2026",
  live: "Live",
  lost: "Disconnected",
  locked: "Locked",
};

const ENCRYPTION_TEXT: Readonly<Record<EncryptionState, string>> = {
  none: "not encrypted",
  not_enforced: "encryption not enforced",
  enforced: "encrypted",
  unknown: "has an encryption key",
};

function Header({ state: { self, link, linkError, lostAtMs } }: { state: ClusterState }) {
  return (
    <header class="top">
      <h1>serf</h1>
      {self !== undefined && (
        <p>
          <b>
            <bdi>{self.name}</bdi>
          </b>{" "}
          <span>{self.address}</span>
          {self.version !== "" && <span>version {self.version}</span>}
          <span class={`encryption is-${encryptionOf(self)}`}>{ENCRYPTION_TEXT[encryptionOf(self)]}</span>
        </p>
      )}
      <p class={`connection is-${link}`} role="status">
        <Icon name={link === "live" ? "alive" : link === "lost" ? "failed" : "left"} />{" "}
        <span title={linkError}>
          {LINK_TEXT[link]}
          {link === "lost" &&
            (lostAtMs > 0 ? `, as of ${clockText(lostAtMs, Date.now())}` : `: ${linkError}`)}
        </span>
      </p>
    </header>
  );
}

/** The current time. It is updated when `state` changes, and every {@linkcode TICK_MS}. */
function useNow(state: unknown): number {
  const [tick, setTick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => document.hidden || setTick(Date.now()), TICK_MS);
    return () => clearInterval(timer);
  }, []);
  return useMemo(() => Date.now(), [state, tick]);
}

escapeAllText();
render(<App />, document.body);
