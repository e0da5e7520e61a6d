/** Answers the requests of survey.ts, and those of other members to a leader. */
import type { Of } from "../base/schema.ts";
import type { EventHandlers } from "../handlers/event_handlers.ts";
import { ENDED, REPLY_BYTES_MAX, RUNS, type RunsReply, STOP, WATCH } from "./calls.ts";
import { isCallable, type Roster } from "./cluster.ts";
import type { HostState } from "./host/host_state.ts";
import type { Leases } from "./host/leases.ts";
import { requesterText, userOf } from "./labels.ts";
import type { Leader } from "./leader.ts";
import { fitting, type PeerCalls } from "./peer_calls.ts";
import { SENDER_LENGTH_MAX } from "./retained/entry.ts";

/** More would not fit into a reply. */
const NAMES_MAX = 256;

export interface AnswerParts {
  readonly roster: Roster;
  readonly state: HostState;
  readonly leader: Pick<Leader, "find" | "views" | "stop" | "onHostEnded">;
  readonly leases: Pick<Leases, "running" | "release">;
  readonly handlers: Pick<EventHandlers, "startAll">;
}

export function answerSurveys(calls: Pick<PeerCalls, "serve">, parts: AnswerParts): void {
  calls.serve(RUNS, (request) => tellRuns(parts, request));
  calls.serve(STOP, (request) => stop(parts, request));
  calls.serve(ENDED, ({ name, member }) => {
    parts.leader.onHostEnded(name, member);
    return {};
  });
  calls.serve(WATCH, ({ id, known }) => {
    const view = parts.leader.find(id)?.view(known);
    return view === undefined ? {} : { view };
  });
}

function tellRuns({ state, leader }: AnswerParts, { name, detail }: Of<typeof RUNS.request>): RunsReply {
  const all = name === "" ? state.names : [name];
  const hosts = all.slice(0, NAMES_MAX).map((each) =>
    state.runsOf(each, detail === "history" && name ? Infinity : 1)
  )
    .filter(({ runs, hasRetained }) => runs.length > 0 || hasRetained)
    .map((host) => ({ ...host, runs: fitting(host.runs, REPLY_BYTES_MAX) }));
  const names = fitting(hosts, REPLY_BYTES_MAX / 2);
  return {
    isKnown: true,
    isCut: names.length < hosts.length || all.length > NAMES_MAX,
    names,
    rollouts: detail === "" ? fitting(leader.views(name), REPLY_BYTES_MAX / 2) : [],
    output: detail === "output" ? state.outputOf(name) : "",
  };
}

function stop(parts: AnswerParts, { name, kill, by, from }: Of<typeof STOP.request>): Of<typeof STOP.reply> {
  const { roster, state, leader, leases, handlers } = parts;
  const requester = requesterText({ by: userOf(by), from: from.slice(0, SENDER_LENGTH_MAX) });
  const hasStopped = leader.stop(name, `It was stopped ${requester}`);
  // A leader that does not return from its restart cannot give its lease back.
  for (const lease of leases.running.filter((each) => each.name === name)) {
    const member = roster.member(lease.from);
    if (member === undefined || !isCallable(member)) leases.release(lease.id);
  }
  const runs = kill ? state.runs.all.filter(({ occasion }) => occasion.name === name) : [];
  for (const run of runs) run.kill(`killed ${requester}`);
  handlers.startAll();
  return { isKnown: true, hasStopped, hasKilled: runs.length > 0 };
}
