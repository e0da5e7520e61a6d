/** Answers the requests of survey.ts, and those of other members to a leader. */
import type { Of } from "../../base/schema.ts";
import type { EventHandlers } from "../../handlers/event_handlers.ts";
import {
  KNOWN,
  PAYLOAD,
  REPLY_BYTES_MAX,
  RUN_ENDED,
  RUNS,
  type RunsReply,
  STOP,
  WATCH,
} from "../peers/calls.ts";
import { isCallable, type Roster } from "../peers/cluster.ts";
import { failureOf } from "../model/failure.ts";
import type { HostFiles } from "../files/host_files.ts";
import type { HeardRollouts } from "../records/heard_rollouts.ts";
import type { HostState } from "../host/host_state.ts";
import type { GrantedLeases } from "../leases/granted_leases.ts";
import type { RunRequest } from "../host/verdict.ts";
import { requesterText, userOf } from "../model/labels.ts";
import type { Leader } from "../leader/leader.ts";
import { fitting, type PeerCalls } from "../peers/peer_calls.ts";
import { SENDER_LENGTH_MAX } from "../model/entry.ts";

/** More would not fit into a reply. */
const NAMES_MAX = 256;

export interface AnswerParts {
  readonly roster: Roster;
  readonly state: HostState;
  readonly leader: Pick<Leader, "watch" | "views" | "stop" | "onHostEnded">;
  readonly leases: Pick<GrantedLeases, "running" | "revoke">;
  readonly files: Pick<HostFiles, "retainedOf">;
  readonly heard: Pick<HeardRollouts, "of">;
  readonly handlers: Pick<EventHandlers, "startAll">;
}

export function answerSurveys(calls: Pick<PeerCalls, "serve">, parts: AnswerParts): void {
  calls.serve(RUNS, (request) => tellRuns(parts, request));
  calls.serve(STOP, (request) => stop(parts, request));
  calls.serve(PAYLOAD, ({ name, version }) => {
    const payload = parts.state.payloadOf(name, version);
    return payload === undefined ? {} : { payload };
  });
  calls.serve(RUN_ENDED, ({ name, member }) => {
    parts.leader.onHostEnded(name, member);
    return {};
  });
  calls.serve(WATCH, ({ id, known }) => {
    const view = parts.leader.watch(id, known);
    return view === undefined ? {} : { view };
  });
}

function tellRuns(
  { state, leader, heard, files }: AnswerParts,
  { name, detail }: Of<typeof RUNS.request>,
): RunsReply {
  const all = name === "" ? state.names : [name];
  const hosts = all.slice(0, NAMES_MAX).map((each) =>
    state.runsOf(each, detail === "history" && name ? "all" : "present")
  )
    .filter(({ runs, hasRetained }) => runs.length > 0 || hasRetained)
    .map((host) => {
      const retained = files.retainedOf(host.name);
      return { ...host, runs: fitting(host.runs, REPLY_BYTES_MAX), ...retained && { retained } };
    });
  const names = fitting(hosts, REPLY_BYTES_MAX / 2);
  return {
    ...KNOWN,
    isCut: names.length < hosts.length || all.length > NAMES_MAX,
    names,
    rollouts: detail === "" ? fitting(leader.views(name), REPLY_BYTES_MAX / 2) : [],
    output: detail === "output" ? state.outputOf(name) : "",
    heard: detail === "history" ? heard.of(name) : [],
  };
}

function stop(parts: AnswerParts, request: Of<typeof STOP.request>): Of<typeof STOP.reply> {
  const { roster, state, leader, leases, handlers } = parts;
  const { name, kill, by, from, sparesWaiting, spared } = request;
  const requester = requesterText({ by: userOf(by), from: from.slice(0, SENDER_LENGTH_MAX) });
  const stopped = leader.stop(name, `It was stopped ${requester}`, sparesWaiting);
  // The leases of an absent leader end here, because it may never return to give them back.
  const orphans = leases.running.filter((lease) => {
    const member = roster.member(lease.from);
    return lease.name === name && (member === undefined || !isCallable(member));
  });
  for (const { id } of orphans) leases.revoke(id);
  const isSpared = ({ trigger: way, place }: RunRequest) =>
    way === "rollout" && spared.includes(place!.stamp);
  const runs = kill
    ? state.runs.all.filter(({ runRequest }) => runRequest.name === name && !isSpared(runRequest))
    : [];
  for (const run of runs) run.kill(failureOf(`killed ${requester}`, "killed"));
  handlers.startAll();
  return { ...KNOWN, ...stopped, hasKilled: runs.length > 0, away: orphans.map((lease) => lease.from) };
}
