/** Creates the components of a node's Serf layer and wires them together. */
import type { Keyring } from "../memberlist/network/keyring.ts";
import { createEngine, type EngineListener, type MemberlistCalls } from "./engine.ts";
import { EventLog } from "./event_log/event_log.ts";
import { SUMMARY_BYTES } from "./event_log/log_messages.ts";
import { Extension } from "./extension.ts";
import { Intents } from "./intents/intents.ts";
import { KeyManager } from "./keys/key_manager.ts";
import { Leaver } from "./intents/leaver.ts";
import { MessageRouter } from "./gossip/message_router.ts";
import { NameConflicts } from "./members/name_conflict.ts";
import { NodeEvents } from "./members/node_events.ts";
import { StateExchange } from "./gossip/push_pull_state.ts";
import { QueryResponder } from "./queries/query_responder.ts";
import { QuerySender } from "./queries/query_sender.ts";
import { Reaper } from "./members/reaper.ts";
import { MemberRepairs } from "./members/member_repairs.ts";
import type { SerfOptions } from "./options.ts";
import type { SerfPorts } from "./serf_ports.ts";

export type SerfParts = ReturnType<typeof createSerfParts>;

/** The events that the components report to `Serf`. */
export interface SerfListener extends Pick<EngineListener, "onEvent" | "onUnknownLeft"> {
  /** Called if this node loses a name conflict vote and must shut down. */
  readonly onVoteLost: () => void;
}

export function createSerfParts(
  options: SerfOptions,
  ports: SerfPorts,
  keyring: Keyring | undefined,
  memberlist: MemberlistCalls,
  { onEvent, onUnknownLeft, onVoteLost }: SerfListener,
) {
  const engine = createEngine(options, ports, keyring, memberlist, {
    onEvent,
    onUnknownLeft,
    onGone: (member) => {
      reaper.onGone(member);
      repairs.onGone();
      engine.collector.onGone(member.name);
    },
  });
  const reaper = new Reaper(engine);
  const repairs = new MemberRepairs(engine);
  const nodeEvents = new NodeEvents(engine);
  const intents = new Intents(engine, nodeEvents, repairs);
  const eventLog = new EventLog(engine);
  const extension = new Extension(engine, eventLog, SUMMARY_BYTES);
  engine.coordinates.trailer = extension;
  const states = new StateExchange(engine, intents, eventLog);
  const responder = new QueryResponder(engine);
  const router = new MessageRouter(engine, intents, responder, eventLog, extension);
  const querySender = new QuerySender(engine, router);
  const keys = new KeyManager(engine, querySender);
  const conflicts = new NameConflicts(engine, querySender, onVoteLost);
  const leaver = new Leaver(engine, intents, eventLog.sender, conflicts);
  return {
    engine,
    reaper,
    repairs,
    nodeEvents,
    intents,
    states,
    eventLog,
    extension,
    responder,
    router,
    querySender,
    keys,
    conflicts,
    leaver,
  };
}
