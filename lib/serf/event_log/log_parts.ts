/** Creates the components of a node's user event log and wires them together. */
import type { SerfEngine } from "../engine.ts";
import { Spreader } from "./spreader.ts";
import { Courier } from "./courier.ts";
import { Delivery } from "./delivery.ts";
import { FetchServer } from "./fetch_server.ts";
import { Fetcher, type FetchListener } from "./fetcher.ts";
import { type GapListener, GapReports } from "./gap_reports.ts";
import { LogStore } from "./log_store.ts";
import { NewestEvents } from "./newest_events.ts";
import { Peers } from "./peers.ts";
import { Floor } from "./floor.ts";
import { RelayGroups } from "./relay_groups.ts";
import { RelayReceiver } from "./relay_receiver.ts";
import { RelaySender } from "./relay_sender.ts";
import { Routes } from "./routes.ts";

export type LogParts = Readonly<ReturnType<typeof createLogParts>>;

export function createLogParts(engine: SerfEngine, listener: GapListener & FetchListener) {
  const store: LogStore = new LogStore(engine, {
    onCrowded: (log) => {
      gaps.report(log, Infinity);
      delivery.flush();
    },
    onForgotten: (last) => floor.onForgotten(last),
  });
  const floor = new Floor(engine, store);
  const peers = new Peers(engine, floor);
  const groups = new RelayGroups(engine);
  const routes = new Routes(engine, groups);
  const spreader = new Spreader(engine, peers, routes);
  const newest = new NewestEvents();
  const delivery = new Delivery(engine, newest);
  const gaps = new GapReports(engine, { store, floor, peers, delivery }, listener);
  return {
    store,
    floor,
    peers,
    newest,
    delivery,
    gaps,
    groups,
    routes,
    spreader,
    relayReceiver: new RelayReceiver(engine, peers, groups),
    fetcher: new Fetcher(engine, { store, floor, peers }, listener),
    server: new FetchServer(engine, store),
    courier: new Courier(engine, peers, spreader, new RelaySender(engine, peers, groups)),
  };
}
