/** Shows the roll-outs, and which version runs where, in the words of `serf deployed`. */
import type { Deployed, Deployment, RunGroup } from "../lib/deploy/inventory.ts";
import { runText, versionText } from "../lib/deploy/run_text.ts";
import { clockText } from "./format.ts";
import { Icon } from "./icons.tsx";
import { MemberLinks, type OnMember } from "./member_links.tsx";
import { Rollout } from "./rollout.tsx";
import type { Survey } from "./use_deployed.ts";
import { Sentence } from "./visible_text.tsx";

export function Deployments({ survey, nowMs, onMember }: { survey: Survey; nowMs: number } & OnMember) {
  const { deployed, atMs, fault } = survey;
  return (
    <section class="pane deployments" aria-labelledby="deployments-title">
      <header>
        <h2 id="deployments-title">Versions</h2>
        {deployed && <span class="quiet">as of {clockText(atMs, nowMs)}</span>}
      </header>
      {fault !== "" && (
        <p class="reason" role="status">
          <Icon name="warning" /> Not up to date: {fault}
        </p>
      )}
      {deployed && (
        <div class={fault === "" ? "body" : "body is-stale"}>
          <Absent deployed={deployed} onMember={onMember} />
          {deployed.rollouts.filter(({ end }) => end === undefined || end.exitCode === 1).map((view) => (
            <Rollout key={view.id} view={view} onMember={onMember} />
          ))}
          {deployed.deployments.map((each) => (
            <Versions key={each.name} deployment={each} onMember={onMember} />
          ))}
        </div>
      )}
    </section>
  );
}

/** The members whose versions are missing. */
function Absent({ deployed: { down, silent, older, cut }, onMember }: { deployed: Deployed } & OnMember) {
  const lists = { "Down": down, "No answer": silent, "Too old": older, "More names than shown": cut };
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

function Versions({ deployment, onMember }: { deployment: Deployment } & OnMember) {
  const { name, runs, retained, withoutRun } = deployment;
  const isUnused = retained !== undefined && !runs.some(({ isRetained }) => isRetained);
  return (
    <article class="versions">
      <h3>
        <bdi>{name}</bdi>
      </h3>
      <ul>
        {runs.map((run) => <Run key={`${run.state} ${run.version}`} run={run} onMember={onMember} />)}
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
            <span class="quiet">no run so far</span>
            <p>
              <MemberLinks names={withoutRun} onMember={onMember} />
            </p>
          </li>
        )}
      </ul>
    </article>
  );
}

function Run({ run, onMember }: { run: RunGroup } & OnMember) {
  const { state, members, isRetained } = run;
  return (
    <li>
      <Icon name={state === "ok" || state === "failed" ? state : "running"} />
      <code>{versionText(run)}</code>
      <p>
        <MemberLinks names={members} onMember={onMember} />
      </p>
      <p class="detail quiet">
        <Sentence text={runText(run)} />
        {isRetained && ". Retained"}
      </p>
    </li>
  );
}
