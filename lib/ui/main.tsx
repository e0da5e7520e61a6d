/// <reference lib="dom" />
/// <reference lib="dom.iterable" />
/**
 * The entry point for the dashboard, a single-page app that operators can leave open to monitor the cluster.
 * scripts/build/executable/dashboard.ts bundles it into one HTML file.
 */
import { render } from "preact";
import { useCallback, useEffect, useMemo, useState } from "preact/hooks";
import { listNames } from "../base/human_text.ts";
import { printableLine } from "../base/printable.ts";
import { filterMembers } from "../report/member_filter.ts";
import type { AgentReport } from "../report/report.ts";
import { stateOf } from "../report/service_state.ts";
import { clusterServices } from "../report/services.ts";
import { useView } from "./address.ts";
import { doubtOf, withTrueTimes } from "./agent_start.ts";
import { ClusterFeed, type ClusterState, INITIAL } from "./cluster.ts";
import { Deployments } from "./deployments.tsx";
import { faultsOf } from "./faults.ts";
import { problemsOf } from "./filter.ts";
import { Findings } from "./findings.tsx";
import { Header } from "./header.tsx";
import { withToldCounts } from "./history.ts";
import { hostVersionsOf } from "./host_versions.tsx";
import { Login } from "./login.tsx";
import { ClusterMap } from "./map.tsx";
import { Member, SELECTION_MS } from "./member.tsx";
import { shownTexts } from "./member_row.tsx";
import { Members } from "./members.tsx";
import { usePanelFocus } from "./panel_focus.ts";
import { Services } from "./services.tsx";
import { Timeline } from "./timeline.tsx";
import { failureTexts, hasDeployments, outcomeOf, type Survey, useDeployed } from "./use_deployed.ts";
import { escapeAllText } from "./visible_text.tsx";

/** The interval at which the page updates durations such as `12 min`. */
const TICK_MS = 10_000;
/** The lower parts of the page. A narrow screen shows one at a time. */
const PANES = ["Members", "Timeline", "Map"] as const;
/** With up to this many members, the table is only as tall as its rows. */
const SMALL_CLUSTER_MAX = 12;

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
  const [pane, setPane] = useState<typeof PANES[number]>("Members");
  const [{ member: selected, status, search }, show] = useView();
  const select = useCallback((member: string) => show({ member }), []);
  const onSearch = (search: string) => show({ search });
  const members = useMemo(
    () =>
      withTrueTimes(state.self!, withToldCounts(state.members.values(), state.activities), state.activities),
    [
      state.members,
      state.activities,
    ],
  );
  const survey = useDeployed(state.link === "live", members.length);
  const versions = useMemo(() => hostVersionsOf(survey.deployed), [survey.deployed]);
  const searched = useMemo(
    () => filterMembers(members, search, "", (member) => shownTexts(member, versions.get(member.name))),
    [members, search, versions],
  );
  const matching = useMemo(() => new Set(filterMembers(searched, "", status).map(({ name }) => name)), [
    searched,
    status,
  ]);
  const { services, troubles } = useServices(cluster, state, survey);
  const findings = state.diagnosis?.findings ?? [];
  const faults = useMemo(() => faultsOf(findings), [state.diagnosis]);
  const problems = useMemo(() => problemsOf(findings), [state.diagnosis]);
  const isSmall = members.length <= SMALL_CLUSTER_MAX;
  useSelection(cluster, selected, select);
  usePanelFocus(selected !== "");
  useTitle(state, isOld, faults.findings.length || troubles.length);
  return (
    <div class={isOld ? "page is-old" : "page"} data-pane={pane}>
      <Header state={state} />
      <Services {...{ services, search, onSearch }} doubt={doubtOf(state.self!)} />
      {hasDeployments(survey, state.self) && (
        <Deployments {...{ survey, findings, nowMs }} onMember={select} />
      )}
      <Findings
        {...{ faults, troubles, isSmall, nowMs }}
        cluster={state}
        onCheck={() => void cluster.check()}
        onMember={select}
      />
      <nav>
        {PANES.map((each) => (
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
      <main class={isSmall ? "is-small" : ""}>
        <Members
          {...{ members, searched, problems, versions, nowMs, search, status, selected, onSearch }}
          onStatus={(status) => show({ status })}
          onSelect={select}
        />
        {selected !== "" && (
          <Member
            name={selected}
            member={members.find(({ name }) => name === selected)}
            versions={versions.get(selected)}
            findings={findings}
            cluster={state}
            nowMs={nowMs}
            onClose={() => select("")}
          />
        )}
        <Timeline activities={state.activities} nowMs={nowMs} onMember={select} />
        <ClusterMap
          coordinates={state.coordinates}
          members={state.members}
          matching={matching}
          self={state.self?.name ?? ""}
          onMember={select}
        />
      </main>
    </div>
  );
}

/**
 * Tracks the state of the services. There is no event for a state change unless a tag changes too, so the report is
 * refetched after each deployment poll.
 * @returns the services, and `troubles`: one sentence per problem, available before a diagnosis finds the causes.
 */
function useServices(cluster: ClusterFeed, { self, members }: ClusterState, survey: Survey) {
  const { services, problems } = useMemo(
    () => stateOf(clusterServices({ ...self!, members: [...members.values()], failedElsewhere: [] })),
    [self, members],
  );
  const troubles = [...problems, ...failureTexts(survey.deployed)];
  useEffect(() => {
    if (survey.atMs > 0 && (services.length > 0 || hasDeployments(survey, self))) void cluster.reloadReport();
  }, [survey.atMs]);
  const doubt = doubtOf(self!);
  useEffect(() => cluster.onTroubles(troubles.join() + doubt), [troubles.join(), doubt]);
  const outcome = survey.deployed && outcomeOf(survey.deployed);
  useEffect(() => void (outcome !== undefined && cluster.onDeployed(outcome)), [outcome]);
  // A member's failure comes with an event, which already leads to a new diagnosis.
  return {
    services,
    troubles: [...troubles, ...failedMembersText(self!, members), ...doubt ? [`${doubt}.`] : []],
  };
}

function failedMembersText({ restarting = [] }: AgentReport, members: ClusterState["members"]): string[] {
  const failed = [...members.values()].filter(({ status }) => status === "failed").map(({ name }) => name)
    .filter((name) => !restarting.some(({ member }) => member === name));
  return failed.length === 0
    ? []
    : [`${listNames(failed.sort())} ${failed.length === 1 ? "has" : "have"} failed.`];
}

/** Loads the history of the selected member. Escape clears the selection. */
function useSelection(cluster: ClusterFeed, selected: string, select: (member: string) => void): void {
  useEffect(() => {
    if (selected === "") return;
    const timer = setTimeout(() => void cluster.reload(selected), SELECTION_MS);
    return () => clearTimeout(timer);
  }, [selected]);
  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent) => event.key === "Escape" && select("");
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, []);
}

function useTitle({ self }: ClusterState, isOld: boolean, problemCount: number): void {
  const prefix = isOld ? "Disconnected: " : problemCount > 0 ? `(${problemCount}) ` : "";
  const title = printableLine(`${prefix}${self?.name ?? ""} - Serf ${self?.cluster ?? ""}`.trim());
  useEffect(() => void (document.title = title), [title]);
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
