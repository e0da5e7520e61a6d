/** Shows rollouts and the version running on each host, using the same wording as `serf deployed`. */
import { Fragment } from "preact";
import type { Deployed, Deployment, FailedRun, LastRelease, RunGroup } from "../deploy/model/inventory.ts";
import type { RolloutView } from "../deploy/model/progress.ts";
import { runText, takenBackText, versionText } from "../deploy/model/run_text.ts";
import type { Finding } from "../doctor/finding.ts";
import { needsAttention } from "../report/secret_rows.ts";
import { isTold } from "./faults.ts";
import { clockText } from "./format.ts";
import { Icon } from "./icons.tsx";
import { MemberLinks, type OnMember } from "./member_links.tsx";
import { RunOutput } from "./output.tsx";
import { type IsNew, Rollout } from "./rollout.tsx";
import { Secrets } from "./secrets.tsx";
import { currentRollouts, outcomeOf, type Survey } from "./use_deployed.ts";
import { useFirst } from "./use_first.tsx";
import { Sentence } from "./visible_text.tsx";

/** The number of deployments shown until the user expands the list. */
const NAMES_MAX = 3;
/** The same for the rows of one deployment. */
const ROWS_MAX = 8;

type Row = RunGroup & { readonly isRestored?: boolean };

interface DeploymentsProps extends OnMember {
  readonly survey: Survey;
  /** Errors that these findings already show are not repeated here. */
  readonly findings: readonly Finding[];
  readonly nowMs: number;
}

export function Deployments(
  { survey: { deployed, atMs, fault }, findings, nowMs, onMember }: DeploymentsProps,
) {
  const rollouts = [
    ...deployed?.rollouts.filter(({ end }) => end === undefined) ?? [],
    ...currentRollouts(deployed).filter(({ end }) => end?.exitCode === 1),
  ];
  const isCalm = ({ runs, lastRelease, secrets }: Deployment) =>
    Number(
      !secrets?.some(needsAttention) &&
        runs.length <= 1 && lastRelease?.failedRun === undefined && runs.every(({ state }) => state === "ok"),
    );
  const [names, more] = useFirst(
    deployed?.deployments.toSorted((a, b) => isCalm(a) - isCalm(b)) ?? [],
    NAMES_MAX,
    "name",
  );
  const isNew = (failure: string) => !isTold(failure, findings);
  const isInNoRollout = (failure: string) =>
    !rollouts.some(({ results }) => results.some((result) => result.failure === failure));
  return (
    <section class="deployments" aria-label="Versions">
      {fault !== "" && (
        <p class="reason" role="status">
          <Icon name="warning" /> The versions are {deployed ? `as of ${clockText(atMs, nowMs)}` : "unknown"}:
          {" "}
          {fault}
        </p>
      )}
      {deployed && (
        <div class={fault === "" ? "body" : "body is-stale"}>
          {rollouts.map((view) => (
            <Rollout
              key={`${view.id} ${view.name}`}
              hasBegun={hasBegun(view, deployed)}
              failedRun={failedRunOf(view, deployed)}
              state={outcomeOf(deployed) + deployed.down}
              {...{ view, isNew, onMember }}
            />
          ))}
          <div class="names">
            {names.map((each) => (
              <Fragment key={each.name}>
                <Versions
                  deployment={each}
                  showsFailedRun={!rollouts.some((view) =>
                    view.name === each.name && failedRunOf(view, deployed)
                  )}
                  isNew={(failure) => isNew(failure) && isInNoRollout(failure)}
                  onMember={onMember}
                />
                {each.secrets?.[0] && <Secrets name={each.name} groups={each.secrets} onMember={onMember} />}
              </Fragment>
            ))}
            {more}
            <Absent deployed={deployed} onMember={onMember} />
          </div>
        </div>
      )}
    </section>
  );
}

function hasBegun({ name, version }: RolloutView, { deployments }: Deployed): boolean {
  return deployments.some((each) => each.name === name && each.runs.some((run) => run.version === version));
}

/** The failed run of a rollout that was rolled back automatically. */
function failedRunOf(
  { name, version, autoRollback }: RolloutView,
  { deployments }: Deployed,
): FailedRun | undefined {
  const release = deployments.find((each) => each.name === name)?.lastRelease;
  return autoRollback !== undefined && release?.version === version ? release.failedRun : undefined;
}

/** The members whose versions are missing. */
function Absent({ deployed: { down, silent, older, cut }, onMember }: { deployed: Deployed } & OnMember) {
  const lists = { "Down": down, "No answer": silent, "Too old": older, "Incomplete list": cut };
  return (
    <div class="absent quiet">
      {Object.entries(lists).map(([title, names]) =>
        names.length > 0 && (
          <p key={title}>
            {title}: <MemberLinks names={names} onMember={onMember} />
          </p>
        )
      )}
    </div>
  );
}

interface VersionsProps extends IsNew, OnMember {
  readonly deployment: Deployment;
  /** False if a rollout on the page already shows the failed run. */
  readonly showsFailedRun: boolean;
}

function Versions({ deployment, showsFailedRun, isNew, onMember }: VersionsProps) {
  const { name, runs, retained, withoutRun, lastRelease } = deployment;
  // Hosts that got a version from different commands each have their own time and leader.
  const [rows, more] = useFirst(
    runs.flatMap((run): Row[] => run.parts?.map((part) => ({ ...run, ...part })) ?? [run]),
    ROWS_MAX,
    "row",
  );
  const isUnused = retained !== undefined && !runs.some(({ isRetained }) => isRetained);
  return (
    <article class="versions">
      <h3>
        <span class="quiet">Versions of</span> <bdi>{name}</bdi>
      </h3>
      <ul>
        {rows.map((run, index) => <Run key={index} run={run} isNew={isNew} onMember={onMember} />)}
        {showsFailedRun && lastRelease && <TakenBack release={lastRelease} />}
        {isUnused && (
          <li>
            <Icon name="left" />
            <code>{versionText(retained)}</code>
            <p class="quiet">Retained</p>
          </li>
        )}
        {withoutRun.length > 0 && (
          <li>
            <Icon name="left" />
            <span class="quiet">not deployed yet</span>
            <p>
              <MemberLinks names={withoutRun} onMember={onMember} />
            </p>
          </li>
        )}
      </ul>
      {more}
    </article>
  );
}

/** Explains why the last release was rolled back, if one of its runs failed. */
function TakenBack({ release }: { release: LastRelease }) {
  const { failedRun } = release;
  if (failedRun === undefined) return null;
  return (
    <li class="taken-back">
      <Icon name="failed" />
      <code>{versionText(release)}</code>
      <p>
        <Sentence text={takenBackText({ ...failedRun, failure: "" })} />
      </p>
      <p class="cause">
        <Sentence text={failedRun.failure} />
      </p>
      <RunOutput {...failedRun} />
    </li>
  );
}

function Run({ run, isNew, onMember }: { run: Row } & IsNew & OnMember) {
  const { state, members, isRetained, isRestored } = run;
  return (
    <li>
      <Icon name={state === "ok" || state === "failed" ? state : "running"} />
      <code>{versionText(run)}</code>
      <p>
        <MemberLinks names={members} onMember={onMember} />
      </p>
      <p class="detail quiet">
        {isRestored && state === "ok" && "Rolled back to it "}
        <Sentence text={runText(isNew(run.failure) ? run : { ...run, failure: "" })} />
        {isRetained && ". Retained"}
      </p>
    </li>
  );
}
