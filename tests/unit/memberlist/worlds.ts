/** Variants of the fake world, for the tests of the failure detector and of membership. */
import { Address } from "../../../lib/base/address.ts";
import type { MemberObserver } from "../../../lib/base/member_observer.ts";
import { Memberlist } from "../../../lib/memberlist/memberlist.ts";
import { type MemberlistOptions, resolveMemberlistOptions } from "../../../lib/memberlist/options.ts";
import { SimProcess } from "../../../lib/sim/sim_process.ts";
import { World } from "../../support/fakes/memberlist.ts";

/** A world that records what the memberlist observes for `serf status` and `serf doctor`. */
export class ObservedWorld extends World {
  override readonly memberlist: Memberlist;
  /** One line for each call of the observer, such as `"onPingLost other"`. */
  readonly observations: string[] = [];
  readonly #process = new SimProcess(this.clock);

  constructor(options: Partial<MemberlistOptions> = {}) {
    super({ isNew: true });
    const { random, logger, transport, metrics } = this;
    const observer = new Proxy({} as MemberObserver, {
      get: (_, method) => (...values: unknown[]) => this.observations.push([method, ...values].join(" ")),
    });
    this.memberlist = new Memberlist(
      resolveMemberlistOptions({
        compression: false,
        deathWatch: false,
        pushPullIntervalMs: 0,
        ...options,
        name: "me",
      }),
      { address: Address.fromHost("127.0.0.1", 7946) },
      { clock: this.#process, random, logger, transport, metrics, observer },
    );
    this.start();
  }

  override pause(ms: number): void {
    this.#process.blockFor(ms + 1);
    this.runFor(ms);
  }
}

/** Makes the member's timers fire late, as on an overloaded host. The world needs the option `canPause`. */
export function overload(world: World, rounds = 3): void {
  for (let i = 0; i < rounds; i++) {
    world.pause(1_900);
    world.runFor(100);
  }
}
