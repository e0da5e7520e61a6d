/** The network and the clock of this machine, for the contract tests of both runtimes. */
import type { Clock } from "../../lib/base/ports.ts";
import { Timer } from "../../lib/base/timer_heap.ts";
import { SimClock } from "../../lib/sim/sim_clock.ts";
import { eventually, PATIENCE_MS } from "../lab/waiting.ts";
import type { ClockWorld } from "./clock_contract.ts";
import type { ContractTransport, TransportWorld } from "./transport_contract.ts";
import { framed, Outcome, start } from "./transport_fakes.ts";

/**
 * Real sockets with a simulated clock. So a deadline passes only when the test says so.
 * @param bindNew binds a transport to a free port.
 */
export function realWorld(
  bindNew: (clock: Clock) => ContractTransport | Promise<ContractTransport>,
): TransportWorld {
  const clock = new SimClock();
  const bound: ContractTransport[] = [];
  const world: TransportWorld = {
    async bind() {
      const transport = await bindNew(clock);
      bound.push(transport);
      return transport;
    },
    async deadAddress() {
      const transport = await world.bind();
      transport.close();
      return transport.bound;
    },
    async until(predicate) {
      await eventually(`${predicate}`, PATIENCE_MS, predicate, 1);
    },
    async pass(ms) {
      await roundTrip(world);
      clock.runFor(ms);
      await roundTrip(world);
    },
    close: () => bound.forEach((transport) => transport.close()),
  };
  return world;
}

/** Waits for a packet and an exchange of a new endpoint with itself. What was sent earlier has arrived by then. */
async function roundTrip(world: TransportWorld): Promise<void> {
  const { transport, sink, address } = await start(world);
  const outcome = new Outcome();
  sink.answer = (request) => framed(request);
  transport.sendPacket(address, Uint8Array.of(1));
  transport.openExchange(address, framed(Uint8Array.of(1)), PATIENCE_MS, outcome);
  await world.until(() => outcome.count === 1 && sink.packets.length === 1);
  transport.close();
}

/** A real clock. It measures the waiting itself, so all timers with an earlier deadline have fired by its end. */
export function realClockWorld(clock: Clock): ClockWorld {
  return { clock, pass: (ms) => new Promise((done) => clock.arm(new Timer(done), ms)), close() {} };
}
