/** Issues the revisions that order the deployments and retained values of each event name. */
import type { LamportTime } from "../serf/lamport/lamport_clock.ts";
import type { Serf } from "../serf/serf.ts";
import { isValidRevision, type Revision } from "./revision.ts";

type OrderingSerf = Pick<Serf, "events" | "lamportTimes">;

/** Issues revisions. Rollouts, retained values and coalescing events with the same name share a single sequence. */
export class EventOrder {
  readonly #serf: OrderingSerf;

  constructor(serf: OrderingSerf) {
    this.#serf = serf;
  }

  /** The next unused Lamport time for user events. */
  get time(): LamportTime {
    return this.#serf.lamportTimes.event;
  }

  /** Records a stamp, so that anything this member later sends under this name is newer, even if its clock is slow. */
  observeStamp(name: string, stamp: number | undefined): void {
    if (stamp !== undefined && isValidRevision({ stamp, log: 0, number: 0 })) {
      this.#serf.events.onStamp(name, stamp);
    }
  }

  /** Creates a revision that is newer than the given stamps and every revision that this member has seen. */
  nextRevision(name: string, after: readonly (number | undefined)[]): Revision {
    for (const stamp of after) this.observeStamp(name, stamp);
    return this.#serf.events.nextRevision(name);
  }
}
